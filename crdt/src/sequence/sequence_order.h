// Part of sequence.cpp: where an element belongs (docs/internals/sequence.md#order).
#pragma once

#include <algorithm>
#include <optional>

#include "sequence/runs/run_tree_segments.h"
#include "sequence/sequence.h"

namespace rejoin {

template <class Buffer>
std::size_t Sequenced<Buffer>::position(ElementId id, std::size_t if_absent) const {
  const Place place = id.is_boundary() ? Place() : find(id);
  return place.leaf == nullptr ? if_absent : 2 * rank(place) + 2;
}

template <class Buffer>
auto Sequenced<Buffer>::behind(ElementId id) const -> Place {
  Place place = id.is_boundary() ? Place() : find(id);
  if (place.leaf == nullptr) return place_behind(0);
  ++place.offset;
  return place;
}

template <class Buffer>
auto Sequenced<Buffer>::place_of(const SequenceContext& context, Piece& piece) const -> Place {
  const Place at = behind(piece.left);
  if (at.offset == 0) piece.left = {};
  // Nearly always nothing is concurrent here.
  if (next_id(at) == piece.right) return at;
  const std::size_t left = 2 * rank(at);
  std::size_t right = position(piece.right, 0);
  if (right <= left) {
    piece.right = {};
    right = end_position();
  }
  return place_behind(rank_in_order(context, piece, left, right));
}

template <class Buffer>
std::size_t Sequenced<Buffer>::rehearse(const SequenceContext& context, Piece piece,
                                        std::optional<std::size_t> new_right) const {
  std::size_t before = 0;
  if (new_right) {
    const std::size_t left = 2 * rank(behind(piece.left));
    const std::size_t right = 2 * *new_right + 1;
    before = rank_in_order(context, piece, left, right > left ? right : end_position());
    place_behind(before);
  } else {
    before = rank(place_of(context, piece));
  }
  // The scan for an insertion behind this one ends at the next element.
  if (before < root_sums_.total) {
    const Place next = find_rank(before);
    const Run run = next.leaf->runs[next.slot];
    if (!run.settled) position(run.left_of(next.offset), 0);
  }
  return before;
}

// A piece without a left origin follows the blocks before that of its right origin, or those with
// lesser roots if it is a root itself. Returns a rank from which its scan can start.
template <class Buffer>
std::size_t Sequenced<Buffer>::skip_earlier_blocks(const SequenceContext& context,
                                                   const Piece& piece, std::size_t right) const {
  const auto is_earlier = [&](ElementId root) {
    return !piece.right.is_boundary() || context.less(root, piece.id);
  };
  const std::size_t end = (right - 1) / 2;
  // Only the stub with the last earlier anchor is loaded, whatever else is in memory.
  for (;;) {
    std::size_t from = 0;
    Segment* undecided = nullptr;
    bool is_past = false;
    std::size_t rank = 0;
    for (const Leaf* leaf = edge_leaf(false); leaf != nullptr && rank < end && !is_past;
         leaf = leaf->next) {
      if (leaf->is_stub()) {
        const Outline& stub = leaf->outline();
        rank += stub.counts.total;
        if (!stub.has_anchor()) continue;
        if (!is_earlier(stub.first_block)) break;
        from = rank;
        undecided = is_earlier(stub.last_block) && !stub.opens_block ? nullptr : leaf->segment;
      }
      for (std::size_t s = 0; s < leaf->count && rank < end; ++s) {
        const Run& run = leaf->runs[s];
        rank += run.length;
        if (!run.settled && !(run.left.is_boundary() && run.right.is_boundary())) continue;
        is_past = !is_earlier(run.settled ? run.left : run.id());
        if (is_past) break;
        from = rank;
        undecided = nullptr;
      }
    }
    if (undecided == nullptr) return std::min(from, end);
    loader_->load(*undecided);
  }
}

// A piece follows every sibling with a farther right origin. Returns the rank after the last one
// that is in memory near the right origin, or 0. Without this, each element that is prepended would
// scan all that were prepended concurrently.
template <class Buffer>
std::size_t Sequenced<Buffer>::skip_outer_siblings(const Piece& piece, std::size_t begin,
                                                   std::size_t right) const {
  const std::size_t end = (right - 1) / 2;
  for (std::size_t i = end; i > begin;) {
    std::size_t offset = i - 1;
    if (i < end && leaf_at(offset)->is_stub()) return 0;
    const Place at = find_rank(i - 1);
    const Run& run = at.leaf->runs[at.slot];
    if (!run.settled && run.left == piece.left && run.right != piece.right) {
      const Place other = this->find_in_memory(run.right);
      if (other.leaf == nullptr || 2 * rank(other) + 2 > right) return i;
    }
    i -= std::min<std::size_t>(i - begin, at.offset + 1);
  }
  return 0;
}

// Holds only ranks across its steps, so the loader may evict what it has passed.
template <class Buffer>
std::size_t Sequenced<Buffer>::rank_in_order(const SequenceContext& context, const Piece& piece,
                                             std::size_t left, std::size_t right) const {
  const std::size_t end = (right - 1) / 2;  // the elements before the right origin
  const bool skips = left == 0 && loader_ != nullptr;
  std::size_t i = 0;
  if (loader_ && !piece.right.is_boundary()) i = skip_outer_siblings(piece, left / 2, right);
  if (i == 0) i = skips ? skip_earlier_blocks(context, piece, right) : left / 2;
  std::size_t destination = i;
  ElementId previous;  // the element with the rank i - 1, if the scan has passed it
  for (bool scanning = false;;) {
    if (!scanning) destination = i;
    if (i >= end) return destination;
    if (loader_) loader_->relieve();
    std::size_t offset = i;
    if (const Leaf* leaf = leaf_at(offset); leaf->is_stub()) {
      const Outline& stub = leaf->outline();
      const bool has_sibling = stub.has_anchor() || stub.opens_block;
      if (!skips || has_sibling) {
        loader_->load(*leaf->segment);
      } else {
        i += stub.counts.total - offset;
      }
      continue;
    }
    const Place at = find_rank(i);
    const Run run = at.leaf->runs[at.slot];
    // What is settled stands where the root of its block does.
    const ElementId other = run.settled ? run.left : run.id(at.offset);
    const ElementId other_left = run.settled ? ElementId{} : run.left_of(at.offset);
    // Only its relation to `left` counts. A lookup could load a stub that was skipped.
    const bool is_descendant = !other_left.is_boundary() && (skips || other_left == previous);
    const std::size_t other_left_position = other_left == piece.left ? left
                                            : is_descendant          ? left + 1
                                                                     : position(other_left, 0);
    if (other_left_position < left) return destination;
    if (other_left_position == left) {
      // A sibling. (The elements of a run behind its first, like others, are below a sibling.)
      const std::size_t other_right =
          run.right == piece.right ? right : position(run.right, end_position());
      const bool first = context.less(piece.id, other);
      if (other_right == right && first) return destination;
      // The next block has a greater root.
      if (skips && piece.right.is_boundary() && other_right < right) return destination;
      scanning = other_right < right;
    }
    const std::size_t step = std::min<std::size_t>(run.length - at.offset, end - i);
    previous = run.id(at.offset + step - 1);
    i += step;
  }
}

}  // namespace rejoin
