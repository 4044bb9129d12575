// Part of sequence.cpp: the leaves of a tree of runs as the segments of a stored sequence.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "sequence/runs/run_tree_edit.h"

namespace rejoin {

// ---- Reading ----

template <class Buffer>
void RunFinder<Buffer>::for_each_stub(FunctionRef<void(const SegmentSummary&)> visit) const {
  if (!is_partial()) return;
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    if (leaf->is_stub()) visit(leaf->segment->summary);
  }
}

template <class Buffer>
void RunFinder<Buffer>::load_where(IsWanted is_wanted) const {
  if (!is_partial()) return;
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    while (leaf->is_stub() && is_wanted(leaf->segment->summary)) loader_->load(*leaf->segment);
  }
}

template <class Buffer>
void RunFinder<Buffer>::load_elements(ElementRange ids) const {
  for (std::uint64_t done = 0; is_partial() && done < ids.count;) {
    done += absent(ids.id.plus(done), ids.count - done);
    if (done == ids.count) return;
    const Place place = find(ids.id.plus(done));
    done += place.leaf->runs[place.slot].length - place.offset;
  }
}

template <class Buffer>
void RunFinder<Buffer>::for_each_piece_in(const Segment& segment, Visit visit) const {
  const auto* leaf = static_cast<const Leaf*>(segment.leaf);
  for (; leaf != nullptr && leaf->segment == &segment; leaf = leaf->next) {
    leaf->for_each_piece(visit);
  }
}

template <class Buffer>
void RunFinder<Buffer>::for_each_segment_of(ElementRange ids,
                                            FunctionRef<void(Segment*, ElementRange)> visit) const {
  Segment* segment = nullptr;
  ElementRange part{ids.id, 0};
  for (std::uint64_t done = 0; done < ids.count;) {
    const Place place = find_in_memory(ids.id.plus(done));
    Segment* const next = place.leaf == nullptr ? nullptr : place.leaf->segment;
    if (next != segment && part.count > 0) {
      visit(segment, std::exchange(part, {ids.id.plus(done), 0}));
    }
    segment = next;
    const std::uint64_t rest = ids.count - done;
    const std::uint64_t count =
        place.leaf == nullptr
            ? absent_in_memory(ids.id.plus(done), rest)
            : std::min<std::uint64_t>(rest, place.leaf->runs[place.slot].length - place.offset);
    part.count += count;
    done += count;
  }
  visit(segment, part);
}

template <class Buffer>
std::size_t RunFinder<Buffer>::visit_segment_at(std::size_t rank, IsWanted is_wanted,
                                                Visit visit) const {
  std::size_t skipped = rank;
  const Leaf* leaf = leaf_at(skipped);
  if (leaf->is_stub()) {
    if (!is_wanted(leaf->segment->summary)) return rank - skipped + sums_of(leaf).total;
    loader_->load(*leaf->segment);
    return visit_segment_at(rank, is_wanted, visit);
  }
  for (const Segment* segment = leaf->segment; leaf != nullptr && leaf->segment == segment;
       leaf = leaf->next) {
    leaf->for_each_piece([&](const Piece& piece) {
      const std::size_t before = std::min<std::size_t>(skipped, piece.count);
      skipped -= before;
      rank += piece.count - before;
      if (before < piece.count) visit(before == 0 ? piece : rest_of(piece, before));
    });
  }
  return rank;
}

template <class Buffer>
void RunFinder<Buffer>::stream_pieces(Visit visit) const {
  for (std::size_t rank = 0; rank < root_sums_.total;) {
    if (loader_) loader_->relieve();
    rank = visit_segment_at(
        rank, [](const SegmentSummary&) { return true; }, visit);
  }
}

// ---- Changing ----

template <class Buffer>
void RunTree<Buffer>::relabel(Leaf* leaf, Segment& segment) {
  for (const Segment* before = leaf->segment; leaf != nullptr && leaf->segment == before;
       leaf = leaf->next) {
    leaf->segment = &segment;
  }
}

template <class Buffer>
void RunTree<Buffer>::attach(std::unique_ptr<SegmentLoader> loader, Segment& all) {
  loader_ = std::move(loader);
  Leaf* first = edge_leaf(false);
  relabel(first, all);
  all.leaf = first;
  if (!all.is_loaded) put_segment(first, all, {});
}

template <class Buffer>
void RunTree<Buffer>::detach() {
  for (Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) leaf->segment = nullptr;
  loader_.reset();
}

template <class Buffer>
auto RunTree<Buffer>::add_leaf_behind(Leaf* leaf) -> Leaf* {
  split_leaf(leaf, leaf->count);
  return leaf->next;
}

template <class Buffer>
auto RunTree<Buffer>::put_segment(Leaf* leaf, Segment& segment, std::span<const Piece> pieces)
    -> Leaf* {
  leaf->segment = &segment;
  segment.leaf = leaf;
  if (!segment.is_loaded) add_sums(leaf, segment.summary.outline.counts);
  const bool was_changed = segment.is_changed;
  for (const Piece& piece : pieces) {
    in_short_runs(run_of(piece), piece.content, [&](const Run& run, Slice content) {
      const Leaf* next = leaf->next;
      put_short_run({leaf, leaf->count, 0}, run, content);
      if (leaf->next != next) leaf = leaf->next;
    });
  }
  segment.is_changed = was_changed;
  return leaf;
}

template <class Buffer>
void RunTree<Buffer>::expand(Segment& directory) {
  auto* leaf = static_cast<Leaf*>(std::exchange(directory.leaf, nullptr));
  subtract_sums(leaf, directory.summary.outline.counts);
  for (const auto& child : directory.children) {
    if (child != directory.children.front()) leaf = add_leaf_behind(leaf);
    put_segment(leaf, *child, {});
  }
}

template <class Buffer>
void RunTree<Buffer>::fill(Segment& segment, std::span<const Piece> pieces) {
  auto* leaf = static_cast<Leaf*>(segment.leaf);
  subtract_sums(leaf, segment.summary.outline.counts);
  put_segment(leaf, segment, pieces);
}

template <class Buffer>
void RunTree<Buffer>::cut(ElementId first, Segment& rest) {
  Place place = find(first);
  if (place.offset > 0) place = split_run(place);
  if (place.slot > 0) split_leaf(place.leaf, place.slot);
  Leaf* leaf = place.slot > 0 ? place.leaf->next : place.leaf;
  relabel(leaf, rest);
  rest.leaf = leaf;
}

template <class Buffer>
void RunTree<Buffer>::concatenate(Segment& segment, Segment& next) {
  relabel(static_cast<Leaf*>(next.leaf), segment);
}

template <class Buffer>
void RunTree<Buffer>::lay_out(std::span<Segment* const> segments) {
  RunTree fresh;
  Leaf* last = nullptr;
  std::vector<Piece> pieces;
  for (Segment* segment : segments) {
    pieces.clear();
    if (segment->is_loaded) {
      this->for_each_piece_in(*segment, [&](const Piece& piece) { pieces.push_back(piece); });
    }
    last = fresh.put_segment(last == nullptr ? fresh.edge_leaf(false) : fresh.add_leaf_behind(last),
                             *segment, pieces);
  }
  std::swap(root_, fresh.root_);
  std::swap(root_sums_, fresh.root_sums_);
  std::swap(index_, fresh.index_);
  cursor_.leaf = nullptr;
}

}  // namespace rejoin
