#include "segments/rehearsal.h"

#include <iterator>

namespace rejoin {

std::optional<std::size_t> Rehearsal::landing_of(ElementId id) const {
  const auto after = landings_.upper_bound(id);
  if (after == landings_.begin()) return std::nullopt;
  const auto& [first, landing] = *std::prev(after);
  return id < first.plus(landing.count) ? std::optional(landing.before) : std::nullopt;
}

void Rehearsal::insert(const Node& node, const SequenceContext& context, ElementRange ids,
                       ElementId left, ElementId right) {
  std::optional<std::size_t> before = landing_of(left);
  with_existing_sequence(node, [&]<class Tree>(const Tree& sequence) {
    if (before || !sequence.is_partial()) return;
    typename Tree::Piece piece;
    piece.id = ids.id;
    piece.left = left;
    piece.right = right;
    before = sequence.rehearse(context, piece, landing_of(right));
  });
  if (before) landings_[ids.id] = {ids.count, *before};
}

}  // namespace rejoin
