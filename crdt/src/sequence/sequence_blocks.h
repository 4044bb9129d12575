// Which elements of a sequence stand together whatever comes: its blocks (docs/internals/sequence.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "writers/element_id.h"

namespace rejoin {

// Finds pieces (with `id`, of their first element, and `count`) by the ids of their elements.
template <class Pieces>
class PieceIndex {
 public:
  explicit PieceIndex(const Pieces& pieces) : pieces_(pieces), by_id_(pieces.size()) {
    for (std::size_t i = 0; i < by_id_.size(); ++i) by_id_[i] = i;
    std::sort(by_id_.begin(), by_id_.end(),
              [&](std::size_t a, std::size_t b) { return pieces[a].id < pieces[b].id; });
  }
  // The number of the piece that holds an element.
  std::optional<std::size_t> find(ElementId id) const {
    const auto after =
        std::upper_bound(by_id_.begin(), by_id_.end(), id,
                         [&](ElementId wanted, std::size_t i) { return wanted < pieces_[i].id; });
    if (id.is_boundary() || after == by_id_.begin()) return std::nullopt;
    const std::size_t i = *std::prev(after);
    const auto& piece = pieces_[i];
    const bool holds =
        piece.id.replica == id.replica && id.sequence - piece.id.sequence < piece.count;
    return holds ? std::optional(i) : std::nullopt;
  }

 private:
  const Pieces& pieces_;
  std::vector<std::size_t> by_id_;
};

// Visits the numbers of pieces so that each comes after the others that hold its origins.
template <class Pieces, class Visit>
void for_each_after_origins(const Pieces& pieces, Visit visit) {
  const PieceIndex<Pieces> index(pieces);
  enum class State : char { fresh, waiting, done };
  std::vector<State> states(pieces.size(), State::fresh);
  std::vector<std::size_t> stack;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    if (states[i] == State::fresh) stack.push_back(i);
    while (!stack.empty()) {
      const std::size_t top = stack.back();
      if (states[top] == State::fresh) {
        states[top] = State::waiting;
        for (const ElementId origin : {pieces[top].left, pieces[top].right}) {
          const std::optional<std::size_t> other = index.find(origin);
          // A circle comes from no honest writer; it is broken where it closes.
          if (other && states[*other] == State::fresh) stack.push_back(*other);
        }
        continue;
      }
      stack.pop_back();
      if (states[top] == State::done) continue;
      states[top] = State::done;
      visit(top);
    }
  }
}

// The root of each piece's block. Every element descends, by left origins or else by right ones,
// from a root: one whose origins are the beginning and the end. What descends from a root stands
// together. `pieces` are all of a sequence, in order. O(n log n).
template <class Pieces>
std::vector<ElementId> block_roots(const Pieces& pieces) {
  const PieceIndex<Pieces> index(pieces);
  std::vector<ElementId> roots(pieces.size());
  std::size_t rootless = 0;  // from here to the present piece all are of a block without root yet
  std::size_t reach = 0;     // the present block ends behind this piece
  ElementId root;            // of the present block; the boundary where it stands further right
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const auto& piece = pieces[i];
    if (piece.settled) {
      root = piece.left;
    } else if (piece.left.is_boundary() && piece.right.is_boundary()) {
      root = piece.id;
    } else if (piece.left.is_boundary()) {
      if (i > reach) root = {};
      reach = std::max(reach, index.find(piece.right).value_or(0));
    }
    if (root.is_boundary()) continue;
    for (; rootless <= i; ++rootless) roots[rootless] = root;
  }
  // From no honest writer: they descend from what is not here.
  for (; rootless < pieces.size(); ++rootless) roots[rootless] = pieces[rootless].id;
  return roots;
}

}  // namespace rejoin
