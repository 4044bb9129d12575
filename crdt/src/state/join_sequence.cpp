#include "state/join_sequence.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

#include "segments/rehearsal.h"
#include "sequence/sequence_blocks.h"

namespace rejoin {

namespace {

// The first element of each block, by its root.
template <class Tree>
std::map<ElementId, ElementId> block_starts(const Tree& sequence) {
  std::vector<typename Tree::Piece> pieces;
  sequence.for_each_piece([&](const auto& piece) { pieces.push_back(piece); });
  const std::vector<ElementId> roots = block_roots(pieces);
  std::map<ElementId, ElementId> starts;
  for (std::size_t i = 0; i < pieces.size(); ++i) starts.try_emplace(roots[i], pieces[i].id);
  return starts;
}

// For each piece of a whole sequence, the element of `sequence` before which it belongs, or the
// boundary for the end of its block. The sender places this replica's own insertions directly
// after their left origins, or else before their right ones. These places agree with that.
template <class Tree>
std::vector<ElementId> successors_in(const Tree& sequence,
                                     const std::vector<DecodedSequence::Piece>& pieces,
                                     const std::vector<ElementId>& roots) {
  std::vector<ElementId> successors(pieces.size());
  std::map<ElementId, ElementId> starts;
  for (std::size_t begin = 0, waiting = 0, i = 0; i < pieces.size(); ++i) {
    if (roots[i] != roots[begin]) begin = waiting = i;
    if (sequence.absent(pieces[i].id, 1) > 0) continue;
    const bool is_first = waiting == begin && sequence.absent(pieces[begin].id, 1) > 0;
    if (is_first && starts.empty()) starts = block_starts(sequence);
    const ElementId next = is_first ? starts[roots[i]] : pieces[i].id;
    for (; waiting < i; ++waiting) successors[waiting] = next;
  }
  return successors;
}

}  // namespace

void load_for_join(State& state, NodeIndex index, const DecodedSequence& decoded,
                   const std::vector<Sequence>& ours) {
  const Node& node = state.tree.node(index);
  with_existing_sequence(node, [&](const auto& sequence) {
    const auto is_new = [&](ElementId id) { return id.sequence > ours[id.replica]; };
    const auto is_placed_by_block = [&](const DecodedSequence::Piece& piece) {
      return piece.settled && is_new(piece.last());
    };
    if (std::ranges::any_of(decoded.pieces, is_placed_by_block)) {
      return sequence.load_where([](const SegmentSummary&) { return true; });
    }
    Rehearsal rehearsal;
    for_each_after_origins(decoded.pieces, [&](std::size_t i) {
      const DecodedSequence::Piece& piece = decoded.pieces[i];
      if (!is_new(piece.last())) return;
      const Sequence first = std::max(piece.id.sequence, ours[piece.id.replica] + 1);
      const ElementId id{piece.id.replica, first};
      const ElementId left = id == piece.id ? piece.left : ElementId{id.replica, first - 1};
      rehearsal.insert(node, state.cells.context_of(index), {id, piece.last().sequence - first + 1},
                       left, piece.right);
      for (std::uint64_t k = 0; piece.holder && k < piece.count; ++k) {
        sequence.load_elements({decoded.holders[piece.holders + k].element, 1});
      }
    });
    for (auto [replica, removal] : decoded.removals) {
      if (!is_new({replica, removal.by + (removal.count - 1)})) continue;
      if (removal.by <= ours[replica])
        removal = removal.without_first(ours[replica] - removal.by + 1);
      sequence.load_elements({removal.first(), removal.count});
    }
  });
}

void join_sequence(State& state, NodeIndex index, DecodedSequence& decoded,
                   const std::vector<Sequence>& ours, WriteIndex::NewItems& items) {
  // One index item says up to which dot a replica wrote here.
  std::vector<std::pair<ReplicaIndex, Sequence>> last;
  const auto wrote = [&](ReplicaIndex replica, Sequence sequence) {
    for (auto& [r, s] : last) {
      if (r != replica) continue;
      s = std::max(s, sequence);
      return;
    }
    last.push_back({replica, sequence});
  };
  if (!decoded.removals.empty() || !decoded.pins.empty()) state.cells.remember_for_prune(index);
  const SequenceContext context = state.cells.context_of(index);
  with_sequence(state.tree.node(index), [&](auto& sequence) {
    using Tree = std::remove_cvref_t<decltype(sequence)>;
    // What is not known yet of a piece.
    const auto part_of = [&](const DecodedSequence::Piece& piece) {
      auto part = decoded.view<Tree>(piece);
      if (piece.id.sequence <= ours[piece.id.replica]) {
        const Sequence known = ours[piece.id.replica] - piece.id.sequence + 1;
        part = Tree::rest_of(part, std::min(known, piece.count));
      }
      if (part.count > 0) wrote(part.id.replica, part.id.sequence + (part.count - 1));
      return part;
    };
    struct Moved {
      const DecodedSequence::Piece* piece;
      std::uint64_t offset;
      std::uint64_t count;
    };
    std::vector<Moved> moved;
    const auto note_moved = [&](const DecodedSequence::Piece& piece, const auto& part) {
      if (!piece.away && !piece.holder) return;
      moved.push_back({&piece, part.id.sequence - piece.id.sequence, part.count});
    };
    const auto put = [&](const DecodedSequence::Piece& piece, ElementId block, ElementId before,
                         ElementId next = {}) {
      typename Tree::Piece part = part_of(piece);
      // What is here already came from no honest writer twice; it is left as it is.
      while (part.count > 0) {
        const std::uint64_t fresh = sequence.absent(part.id, part.count);
        if (fresh > 0) {
          const auto first = Tree::first_of(part, fresh);
          if (!next.is_boundary()) {
            state.cells.hash += sequence.integrate_before(context, first, next);
          } else if (!block.is_boundary()) {
            state.cells.hash += sequence.integrate_in_block(context, first, block, before);
          } else {
            state.cells.hash += sequence.integrate(context, first);
          }
          before = first.id.plus(first.count - 1);
          note_moved(piece, first);
        }
        if (fresh == part.count) return;
        part = Tree::rest_of(part, std::max<std::uint64_t>(fresh, 1));
      }
    };
    std::vector<typename Tree::Piece> parts;
    if (sequence.empty()) {
      parts.reserve(decoded.pieces.size());
      for (const DecodedSequence::Piece& piece : decoded.pieces) {
        const auto part = part_of(piece);
        if (part.count == 0) continue;
        parts.push_back(part);
        note_moved(piece, part);
      }
    }
    if (!sequence.empty() || !sequence.load(context, parts, state.cells.hash)) {
      moved.clear();
      const auto is_settled = [&](const DecodedSequence::Piece& piece) {
        return piece.settled && piece.last().sequence > ours[piece.id.replica];
      };
      if (std::any_of(decoded.pieces.begin(), decoded.pieces.end(), is_settled)) {
        // The whole of a sequence. Blocks of which nothing is here come as they are: not all of
        // their elements have origins any more by which their places could be found.
        const std::vector<ElementId> roots = block_roots(decoded.pieces);
        const std::vector<ElementId> successors = successors_in(sequence, decoded.pieces, roots);
        for (std::size_t i = 0; i < roots.size(); ++i) {
          const DecodedSequence::Piece& piece = decoded.pieces[i];
          if (roots[i].sequence <= ours[roots[i].replica]) {
            // It is new only to a member that the others had stopped waiting for.
            if (piece.settled) put(piece, roots[i], {}, successors[i]);
            continue;
          }
          const bool goes_on = i > 0 && roots[i - 1] == roots[i];
          put(piece, roots[i], goes_on ? decoded.pieces[i - 1].last() : ElementId{});
        }
      }
      for_each_after_origins(decoded.pieces,
                             [&](std::size_t i) { put(decoded.pieces[i], {}, {}); });
    }
    for (auto [replica, removal] : decoded.removals) {
      const Sequence known = ours[replica];
      if (removal.by + (removal.count - 1) <= known) continue;
      if (removal.by <= known) removal = removal.without_first(known - removal.by + 1);
      wrote(replica, removal.by + (removal.count - 1));
      sequence.removals().note(replica, removal);
      state.cells.remove_elements(index, removal.first(), removal.count);
    }
    for (const ElementPin& pin : decoded.pins) sequence.removals().pin(pin);
    // Only now it is known which elements are there, and may be held.
    if constexpr (std::is_same_v<Tree, ListSequence>) {
      const auto for_each_moved = [&](auto visit) {
        for (const Moved& part : moved) {
          for (std::uint64_t i = part.offset; i < part.offset + part.count; ++i) {
            visit(*part.piece, part.piece->id.plus(i), i);
          }
        }
      };
      for_each_moved([&](const DecodedSequence::Piece& piece, ElementId id, std::uint64_t i) {
        if (!piece.holder) return;
        state.cells.remember_for_prune(index);
        const ListSequence::Holder& holder = decoded.holders[piece.holders + i];
        if (piece.live) {
          state.cells.hash += sequence.admit(context, id, holder, [](const auto&) {});
        } else {
          sequence.note_dropped(id, holder.element);
        }
      });
      for_each_moved([&](const DecodedSequence::Piece& piece, ElementId id, std::uint64_t) {
        if (piece.away) sequence.settle_away(id);
      });
    }
  });
  for (const auto& [replica, sequence] : last) {
    items.push_back({replica, {sequence, state.tree.ref(index)}});
  }
}

}  // namespace rejoin
