#include "deltas/late_elements.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <type_traits>
#include <utility>

#include "sequence/sequence_blocks.h"

namespace rejoin {

namespace {

using UpstreamPieces = std::vector<DecodedSequence::Piece>;

// How many elements at the start of a piece `known` includes.
template <class Piece>
std::uint64_t known_count(const Piece& piece, const std::vector<Sequence>& known) {
  const Sequence last = known[piece.id.replica];
  return last < piece.id.sequence ? 0 : std::min(piece.count, last - piece.id.sequence + 1);
}

// The origins of an insertion into the upstream sequence, which moves from left to right.
class InsertionPoint {
 public:
  explicit InsertionPoint(const UpstreamPieces& pieces) : pieces_(pieces), index_(pieces) {
    for (const DecodedSequence::Piece& piece : pieces) {
      if (piece.live) live_.push_back({piece.id, piece.count});
    }
    unite(live_);
    if (!pieces.empty()) right_ = pieces.front().id;
  }

  void move_to_end() {
    if (!pieces_.empty()) left_ = pieces_.back().last();
    right_ = {};
  }

  // Moves behind the last of these elements that is live upstream, if any is.
  void pass(ElementRange ids) {
    const auto after = std::ranges::lower_bound(live_, ids.end(), {}, &ElementRange::id);
    if (after == live_.begin() || std::prev(after)->end() <= ids.id) return;
    const ElementId end = std::min(std::prev(after)->end(), ids.end());
    left_ = {end.replica, end.sequence - 1};
    const std::size_t number = index_.find(left_).value_or(0);
    if (left_ != pieces_[number].last()) {
      right_ = end;
    } else {
      right_ = number + 1 < pieces_.size() ? pieces_[number + 1].id : ElementId{};
    }
  }

  void insert(DecodedSequence::Piece& piece) {
    piece.left = std::exchange(left_, piece.last());
    piece.right = right_;
  }

 private:
  const UpstreamPieces& pieces_;
  const PieceIndex<UpstreamPieces> index_;
  std::vector<ElementRange> live_;
  ElementId left_;
  ElementId right_;
};

// Appends a copy of the piece, without origins.
template <class Tree>
DecodedSequence::Piece& append_copy(const Tree& sequence, const typename Tree::Piece& piece,
                                    DecodedSequence& to) {
  const std::size_t holders = to.holders.size();
  std::size_t begin = 0;
  if constexpr (std::is_same_v<Tree, TextSequence>) {
    begin = to.text.size();
    to.text += piece.content;
  } else {
    begin = to.values.size();
    std::ranges::copy(piece.content, std::back_inserter(to.values));
    for (std::uint64_t i = 0; piece.holder && i < piece.count; ++i)
      to.holders.push_back(sequence.stored_holder(piece.id.plus(i), piece.live));
  }
  return to.pieces.emplace_back(DecodedSequence::Piece{.id = piece.id,
                                                       .count = piece.count,
                                                       .left = {},
                                                       .right = {},
                                                       .live = piece.live,
                                                       .away = piece.away,
                                                       .holder = piece.holder,
                                                       .settled = false,
                                                       .begin = begin,
                                                       .units = piece.content.size(),
                                                       .holders = holders});
}

}  // namespace

bool may_lack_origins(const DecodedSequence& upstream, std::size_t removed_min, const Node& node,
                      const std::vector<Sequence>& known) {
  ElementRanges settled_there;
  std::vector<ElementRange> all_there;
  std::uint64_t removed = 0;
  for (const DecodedSequence::Piece& piece : upstream.pieces) {
    all_there.push_back({piece.id, piece.count});
    if (piece.settled) settled_there.emplace_back(piece.id, piece.count);
    if (!piece.live) removed += piece.count;
  }
  if (removed >= removed_min) return true;
  // A compaction leaves at least one settled element.
  if (settled_there.empty()) return false;
  ElementRanges known_here;
  std::vector<ElementRange> settled_here;
  with_existing_sequence(node, [&](const auto& sequence) {
    sequence.for_each_piece([&](const auto& piece) {
      if (const std::uint64_t count = known_count(piece, known))
        known_here.emplace_back(piece.id, count);
      if (piece.settled) settled_here.push_back({piece.id, piece.count});
    });
  });
  return !without(settled_there, std::move(settled_here)).empty() ||
         !without(known_here, std::move(all_there)).empty();
}

DecodedSequence late_elements(const DecodedSequence& upstream, const Node& node,
                              const std::vector<Sequence>& known) {
  DecodedSequence late;
  InsertionPoint point(upstream.pieces);
  if (node.type == Type::log) point.move_to_end();
  with_existing_sequence(node, [&]<class Tree>(const Tree& sequence) {
    sequence.for_each_piece([&](const auto& piece) {
      const std::uint64_t count = known_count(piece, known);
      if (count > 0 && node.type != Type::log) point.pass({piece.id, count});
      if (count == piece.count) return;
      point.insert(append_copy(sequence, count == 0 ? piece : Tree::rest_of(piece, count), late));
    });
  });
  return late;
}

}  // namespace rejoin
