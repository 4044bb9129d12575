// Part of sequence.cpp: the nodes of the tree of runs, finding elements by index and by id, and
// reading.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "sequence/runs/run_tree.h"
#include "sequence/runs/sequence_content.h"

namespace rejoin {

// ---- Nodes ----

inline constexpr std::size_t runs_max = 32;  // a leaf

template <class Buffer>
struct RunFinder<Buffer>::Leaf : Node {
  Leaf* next = nullptr;
  Segment* segment = nullptr;
  Buffer content;  // of the live runs, one after the other
  // How much of it is each run's: apart from the runs, since it is summed up all the time. Most
  // lists have one run for life, which is here; there is room for more only when they come.
  std::uint16_t* extents = &only_extent_;
  Run* runs = &only_run_;

  Leaf() = default;
  Leaf(const Leaf&) = delete;
  Leaf& operator=(const Leaf&) = delete;
  ~Leaf() { free_room(); }
  bool is_stub() const { return segment != nullptr && !segment->is_loaded; }
  const Outline& outline() const { return segment->summary.outline; }  // of a stub
  void note_change() const {
    if (segment != nullptr) segment->is_changed = true;
  }
  void make_room_for(std::size_t wanted) {
    if (wanted <= slots_) return;
    constexpr std::size_t few = 4;
    const std::size_t more = wanted <= few ? few : runs_max;
    auto more_extents = std::make_unique<std::uint16_t[]>(more);
    auto more_runs = std::make_unique<Run[]>(more);
    std::copy_n(extents, this->count, more_extents.get());
    std::copy_n(runs, this->count, more_runs.get());
    free_room();
    extents = more_extents.release();
    runs = more_runs.release();
    slots_ = static_cast<std::uint16_t>(more);
  }

  Slice slice(std::size_t unit, std::size_t units) const {
    return Slice(content.data() + unit, units);
  }
  // Where a run's content begins.
  std::size_t unit_of(std::size_t run) const {
    std::uint32_t unit = 0;
    for (std::size_t s = 0; s < run; ++s) unit += extents[s];
    return unit;
  }
  // How much of a run's content, which begins at `unit`, its first elements take.
  std::size_t units(std::size_t run, std::size_t unit, std::size_t elements) const {
    if (!runs[run].live) return 0;
    if (extents[run] == runs[run].length) return elements;
    return Content<Buffer>::units(slice(unit, extents[run]), elements);
  }
  void for_each_piece(Visit visit) const {
    std::size_t unit = 0;
    for (std::size_t s = 0; s < this->count; ++s) {
      visit(piece(s, 0, runs[s].length, unit));
      unit += extents[s];
    }
  }
  Sums sums() const {
    if (is_stub()) return outline().counts;
    Sums sums;
    for (std::size_t s = 0; s < this->count; ++s) {
      sums.total += runs[s].length;
      if (runs[s].live) sums.live += runs[s].length;
    }
    sums.extent = content.size();
    sums.wide = Content<Buffer>::wide(content, sums.live);
    return sums;
  }
  // `n` elements of a run from `offset` on; the run's content begins at `unit`.
  Piece piece(std::size_t at, std::uint32_t offset, std::uint32_t n, std::size_t unit) const {
    const Run& run = runs[at];
    const std::size_t begin = units(at, unit, offset);
    const std::size_t end = offset + n == run.length ? extents[at] : units(at, unit, offset + n);
    return {run.id(offset), n,           run.left_of(offset),
            run.right,      run.live,    run.away,
            run.holder,     run.settled, slice(unit + begin, end - begin)};
  }

 private:
  void free_room() {
    if (slots_ == 1) return;
    delete[] extents;
    delete[] runs;
  }
  std::uint16_t slots_ = 1;
  std::uint16_t only_extent_ = 0;
  Run only_run_;
};

template <class Buffer>
struct RunFinder<Buffer>::Inner : Node {
  Node* children[children_max];
  Sums sums[children_max];
};

template <class Buffer>
auto RunFinder<Buffer>::first_of(const Piece& piece, std::uint64_t n) -> Piece {
  Piece first = piece;
  first.count = n;
  if (piece.live) {
    first.content = Slice(piece.content.data(), Content<Buffer>::units(piece.content, n));
  }
  return first;
}

template <class Buffer>
auto RunFinder<Buffer>::rest_of(const Piece& piece, std::uint64_t n) -> Piece {
  Piece rest = piece;
  rest.id = piece.id.plus(n);
  rest.count = piece.count - n;
  if (!piece.settled) rest.left = piece.id.plus(n - 1);
  if (piece.live) {
    const std::size_t units = Content<Buffer>::units(piece.content, n);
    rest.content = Slice(piece.content.data() + units, piece.content.size() - units);
  }
  return rest;
}

template <class Buffer>
RunFinder<Buffer>::RunFinder() : root_(new Leaf) {
  root_->is_leaf = true;
}

template <class Buffer>
RunFinder<Buffer>::~RunFinder() {
  destroy(root_);
}

template <class Buffer>
void RunFinder<Buffer>::destroy(Node* node) {
  if (node->is_leaf) {
    delete static_cast<Leaf*>(node);
    return;
  }
  auto* inner = static_cast<Inner*>(node);
  for (std::size_t i = 0; i < inner->count; ++i) destroy(inner->children[i]);
  delete inner;
}

// ---- Finding ----

template <class Buffer>
auto RunFinder<Buffer>::edge_leaf(bool last) const -> Leaf* {
  Node* node = root_;
  while (!node->is_leaf) {
    node = static_cast<Inner*>(node)->children[last ? node->count - 1 : 0];
  }
  return static_cast<Leaf*>(node);
}

template <class Buffer>
auto RunFinder<Buffer>::last_place() const -> Place {
  Node* node = root_;
  while (!node->is_leaf) {
    const auto* inner = static_cast<const Inner*>(node);
    std::size_t child = inner->count - 1u;
    while (inner->sums[child].total == 0) --child;
    node = inner->children[child];
  }
  auto* leaf = static_cast<Leaf*>(node);
  if (leaf->is_stub()) {
    loader_->load(*leaf->segment);
    return last_place();
  }
  const std::uint32_t slot = leaf->count - 1u;
  return {leaf, slot, leaf->runs[slot].length};
}

template <class Buffer>
auto RunFinder<Buffer>::find_live(std::size_t index, std::size_t& leaf_start) const -> Place {
  Node* node = root_;
  std::size_t rest = index;
  while (!node->is_leaf) {
    const auto* inner = static_cast<const Inner*>(node);
    std::size_t i = 0;
    while (rest >= inner->sums[i].live) rest -= inner->sums[i++].live;
    node = inner->children[i];
  }
  auto* leaf = static_cast<Leaf*>(node);
  if (leaf->is_stub()) {
    loader_->load(*leaf->segment);
    return find_live(index, leaf_start);
  }
  leaf_start = index - rest;
  std::uint32_t slot = 0;
  for (;; ++slot) {
    const Run& run = leaf->runs[slot];
    if (!run.live) continue;
    if (rest < run.length) break;
    rest -= run.length;
  }
  return {leaf, slot, static_cast<std::uint32_t>(rest)};
}

template <class Buffer>
auto RunFinder<Buffer>::go_to_live(std::size_t index) -> Place {
  if (cursor_.leaf != nullptr && index >= cursor_.leaf_start &&
      index - cursor_.leaf_start < sums_of(cursor_.leaf).live) {
    const std::size_t wanted = index - cursor_.leaf_start;
    if (wanted < cursor_.run_start) {
      cursor_.slot = 0;
      cursor_.run_start = 0;
      cursor_.unit = 0;
    }
    for (std::size_t rest = wanted - cursor_.run_start;; ++cursor_.slot) {
      const Run& run = cursor_.leaf->runs[cursor_.slot];
      if (!run.live) continue;
      if (rest < run.length) return {cursor_.leaf, cursor_.slot, static_cast<std::uint32_t>(rest)};
      rest -= run.length;
      cursor_.run_start += run.length;
      cursor_.unit += cursor_.leaf->extents[cursor_.slot];
    }
  }
  const Place place = find_live(index, cursor_.leaf_start);
  cursor_.leaf = place.leaf;
  cursor_.slot = place.slot;
  cursor_.run_start = index - cursor_.leaf_start - place.offset;
  cursor_.unit = place.leaf->unit_of(place.slot);
  return place;
}

template <class Buffer>
auto RunFinder<Buffer>::leaf_with(ElementId id) const -> Leaf* {
  return root_->is_leaf ? static_cast<Leaf*>(root_) : index_.find(id);
}

template <class Buffer>
auto RunFinder<Buffer>::find(ElementId id) const -> Place {
  for (;;) {
    const Place place = find_in_memory(id);
    if (place.leaf != nullptr || !is_partial() || !loader_->load_lowest({id, 1})) return place;
  }
}

template <class Buffer>
auto RunFinder<Buffer>::leaf_at(std::size_t& rank) const -> Leaf* {
  Node* node = root_;
  while (!node->is_leaf) {
    const auto* inner = static_cast<const Inner*>(node);
    std::size_t i = 0;
    while (rank >= inner->sums[i].total) rank -= inner->sums[i++].total;
    node = inner->children[i];
  }
  return static_cast<Leaf*>(node);
}

template <class Buffer>
auto RunFinder<Buffer>::find_rank(std::size_t rank) const -> Place {
  std::size_t rest = rank;
  Leaf* leaf = leaf_at(rest);
  if (leaf->is_stub()) {
    loader_->load(*leaf->segment);
    return find_rank(rank);
  }
  std::uint32_t slot = 0;
  while (rest >= leaf->runs[slot].length) rest -= leaf->runs[slot++].length;
  return {leaf, slot, static_cast<std::uint32_t>(rest)};
}

template <class Buffer>
auto RunFinder<Buffer>::place_behind(std::size_t count) const -> Place {
  if (count > 0) {
    Place place = find_rank(count - 1);
    ++place.offset;
    return place;
  }
  Leaf* first = edge_leaf(false);
  while (first->is_stub()) loader_->load(*first->segment);
  return {first, 0, 0};
}

template <class Buffer>
auto RunFinder<Buffer>::find_in_memory(ElementId id) const -> Place {
  Leaf* leaf = leaf_with(id);
  if (leaf == nullptr) return {};
  for (std::uint32_t slot = 0; slot < leaf->count; ++slot) {
    const Run& run = leaf->runs[slot];
    if (run.replica == id.replica && id.sequence - run.first < run.length) {
      return {leaf, slot, static_cast<std::uint32_t>(id.sequence - run.first)};
    }
  }
  return {};
}

template <class Buffer>
bool RunFinder<Buffer>::is_live(ElementId id) const {
  const Place place = find(id);
  return place.leaf != nullptr && place.leaf->runs[place.slot].live;
}

template <class Buffer>
bool RunFinder<Buffer>::lives(ElementId id) const {
  const Place place = find(id);
  if (place.leaf == nullptr) return false;
  const Run& run = place.leaf->runs[place.slot];
  return run.away || (run.live && !run.holder);
}

template <class Buffer>
std::uint64_t RunFinder<Buffer>::absent(ElementId id, std::uint64_t count) const {
  do {
    count = absent_in_memory(id, count);
  } while (count > 0 && is_partial() && loader_->load_lowest({id, count}));
  return count;
}

template <class Buffer>
std::uint64_t RunFinder<Buffer>::absent_in_memory(ElementId id, std::uint64_t count) const {
  if (!root_->is_leaf && id.sequence > index_.last(id.replica)) return count;
  const Sequence end = id.sequence + count;
  Sequence nearest = end;
  for (ElementId at = id; at.sequence != 0 && at.sequence < nearest;
       at.sequence = root_->is_leaf ? 0 : index_.next(at)) {
    const Leaf* leaf = leaf_with(at);
    if (leaf == nullptr) continue;
    for (std::size_t slot = 0; slot < leaf->count; ++slot) {
      const Run& run = leaf->runs[slot];
      if (run.replica != id.replica || run.first + run.length <= id.sequence) continue;
      nearest = std::min(nearest, std::max(run.first, id.sequence));
    }
  }
  return nearest - id.sequence;
}

template <class Buffer>
std::size_t RunFinder<Buffer>::leaf_rank(const Leaf* leaf) const {
  std::size_t rank = 0;
  for (const Node* node = leaf; node->parent != nullptr; node = node->parent) {
    for (std::size_t i = 0; i < node->slot; ++i) rank += node->parent->sums[i].total;
  }
  return rank;
}

template <class Buffer>
std::size_t RunFinder<Buffer>::rank(const Place& place) const {
  std::size_t rank = leaf_rank(place.leaf) + place.offset;
  for (std::size_t s = 0; s < place.slot; ++s) rank += place.leaf->runs[s].length;
  return rank;
}

template <class Buffer>
auto RunFinder<Buffer>::standing(ElementId id) const -> std::optional<Standing> {
  const Place place = find(id);
  if (place.leaf == nullptr) return std::nullopt;
  const Run& run = place.leaf->runs[place.slot];
  Standing standing{rank(place), run.live ? place.offset : 0u, run.live};
  for (std::size_t s = 0; s < place.slot; ++s) {
    if (place.leaf->runs[s].live) standing.live_before += place.leaf->runs[s].length;
  }
  for (const Node* node = place.leaf; node->parent != nullptr; node = node->parent) {
    for (std::size_t i = 0; i < node->slot; ++i) {
      standing.live_before += node->parent->sums[i].live;
    }
  }
  return standing;
}

template <class Buffer>
ElementId RunFinder<Buffer>::live_before(const Place& place) const {
  if (place.offset > 0 && place.leaf->runs[place.slot].live) {
    return place.leaf->runs[place.slot].id(place.offset - 1);
  }
  const auto last_in = [](const Leaf* leaf, std::uint32_t end) -> ElementId {
    if (leaf->is_stub()) return leaf->outline().last_live;
    for (std::uint32_t slot = end; slot-- > 0;) {
      if (leaf->runs[slot].live) return leaf->runs[slot].last();
    }
    return {};
  };
  if (const ElementId found = last_in(place.leaf, place.slot); !found.is_boundary()) return found;
  for (const Node* node = place.leaf; node->parent != nullptr; node = node->parent) {
    for (std::size_t i = node->slot; i-- > 0;) {
      if (node->parent->sums[i].live == 0) continue;
      const Node* below = node->parent->children[i];
      while (!below->is_leaf) {
        const auto* inner = static_cast<const Inner*>(below);
        std::size_t child = inner->count - 1u;
        while (inner->sums[child].live == 0) --child;
        below = inner->children[child];
      }
      return last_in(static_cast<const Leaf*>(below), below->count);
    }
  }
  return {};
}

template <class Buffer>
ElementId RunFinder<Buffer>::live_from(const Place& place) const {
  const auto first_in = [](const Leaf* leaf, std::uint32_t begin) -> ElementId {
    if (leaf->is_stub()) return leaf->outline().first_live;
    for (std::uint32_t slot = begin; slot < leaf->count; ++slot) {
      if (leaf->runs[slot].live) return leaf->runs[slot].id();
    }
    return {};
  };
  std::uint32_t slot = place.slot;
  if (place.offset > 0) {
    const Run& run = place.leaf->runs[slot];
    if (run.live && place.offset < run.length) return run.id(place.offset);
    ++slot;
  }
  if (const ElementId found = first_in(place.leaf, slot); !found.is_boundary()) return found;
  for (const Node* node = place.leaf; node->parent != nullptr; node = node->parent) {
    for (std::size_t i = node->slot + 1u; i < node->parent->count; ++i) {
      if (node->parent->sums[i].live == 0) continue;
      const Node* below = node->parent->children[i];
      while (!below->is_leaf) {
        const auto* inner = static_cast<const Inner*>(below);
        std::size_t child = 0;
        while (inner->sums[child].live == 0) ++child;
        below = inner->children[child];
      }
      return first_in(static_cast<const Leaf*>(below), 0);
    }
  }
  return {};
}

template <class Buffer>
ElementId RunFinder<Buffer>::next_id(const Place& place) const {
  std::uint32_t slot = place.slot;
  if (slot < place.leaf->count) {
    const Run& run = place.leaf->runs[slot];
    if (place.offset < run.length) return run.id(place.offset);
    ++slot;
  }
  if (slot < place.leaf->count) return place.leaf->runs[slot].id();
  for (const Leaf* leaf = place.leaf->next; leaf != nullptr; leaf = leaf->next) {
    if (leaf->count > 0) return leaf->runs[0].id();
    if (leaf->is_stub()) return leaf->outline().first;
  }
  return {};
}

// ---- Reading ----

template <class Buffer>
void RunFinder<Buffer>::look_at(ElementId id, Visit visit) const {
  const Place place = find(id);
  visit(place.leaf->piece(place.slot, place.offset, 1, place.leaf->unit_of(place.slot)));
}

template <class Buffer>
void RunFinder<Buffer>::for_each_live(std::size_t index, std::size_t count, Visit visit) const {
  if (count == 0) return;
  std::size_t leaf_start = 0;
  Place at = find_live(index, leaf_start);
  std::size_t unit = at.leaf->unit_of(at.slot);
  for (;;) {
    const Run& run = at.leaf->runs[at.slot];
    if (at.slot < at.leaf->count && run.live) {
      const auto n =
          static_cast<std::uint32_t>(std::min<std::size_t>(count, run.length - at.offset));
      visit(at.leaf->piece(at.slot, at.offset, n, unit));
      count -= n;
      if (count == 0) return;
    }
    if (at.slot < at.leaf->count) unit += at.leaf->extents[at.slot];
    at.offset = 0;
    if (++at.slot >= at.leaf->count) {
      at = {at.leaf->next, 0, 0};
      unit = 0;
      while (at.leaf->is_stub() && sums_of(at.leaf).live > 0) loader_->load(*at.leaf->segment);
    }
  }
}

template <class Buffer>
void RunFinder<Buffer>::for_each_piece(Visit visit) const {
  load_where([](const SegmentSummary&) { return true; });
  for_each_resident_piece(visit);
}

template <class Buffer>
void RunFinder<Buffer>::for_each_resident_piece(Visit visit) const {
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    leaf->for_each_piece(visit);
  }
}

template <class Buffer>
auto RunFinder<Buffer>::piece_at(ElementId id, std::uint64_t count) const -> std::optional<Piece> {
  const Place place = find(id);
  if (place.leaf == nullptr) return std::nullopt;
  count = std::min<std::uint64_t>(count, place.leaf->runs[place.slot].length - place.offset);
  return place.leaf->piece(place.slot, place.offset, static_cast<std::uint32_t>(count),
                           place.leaf->unit_of(place.slot));
}

template <class Buffer>
void RunFinder<Buffer>::for_each_piece_since(const std::vector<Sequence>& base, Visit visit) const {
  load_where([&](const SegmentSummary& stub) { return stub.has_write_beyond(base); });
  for_each_resident_piece_since(base, visit);
}

template <class Buffer>
void RunFinder<Buffer>::for_each_resident_piece_since(const std::vector<Sequence>& base,
                                                      Visit visit) const {
  std::vector<std::pair<std::size_t, const Leaf*>> leaves;
  const Leaf* previous = nullptr;
  if (root_->is_leaf) leaves.push_back({0, static_cast<const Leaf*>(root_)});
  index_.for_each_replica([&](std::uint32_t replica) {
    index_.for_each_since(replica, base[replica], [&](const Leaf* leaf) {
      if (leaf != previous) leaves.push_back({leaf_rank(leaf), leaf});
      previous = leaf;
    });
  });
  std::sort(leaves.begin(), leaves.end());
  leaves.erase(std::unique(leaves.begin(), leaves.end()), leaves.end());
  for (const auto& [rank, leaf] : leaves) {
    std::size_t unit = 0;
    for (std::size_t s = 0; s < leaf->count; ++s) {
      const Run& run = leaf->runs[s];
      const Sequence known = base[run.replica];
      if (run.last().sequence > known) {
        const auto offset =
            static_cast<std::uint32_t>(run.first > known ? 0 : known - run.first + 1);
        visit(leaf->piece(s, offset, run.length - offset, unit));
      }
      unit += leaf->extents[s];
    }
  }
}

// ---- Check ----

template <class Buffer>
const char* RunFinder<Buffer>::check_node(const Node* node, const Sums& sums,
                                          const Leaf*& expected) const {
  if (node->is_leaf) {
    const auto* leaf = static_cast<const Leaf*>(node);
    if (expected != leaf) return "the leaves are not chained in order";
    expected = leaf->next;
    if (leaf->sums() != sums) return "a leaf's elements are miscounted";
    std::size_t unit = 0;
    for (std::size_t s = 0; s < leaf->count; ++s) {
      const Run& run = leaf->runs[s];
      if (run.length == 0) return "a run is empty";
      const std::size_t extent = leaf->extents[s];
      if (unit + extent > leaf->content.size() || (!run.live && extent != 0) ||
          (run.live && Content<Buffer>::elements(leaf->slice(unit, extent)) != run.length)) {
        return "a run's contents are not those of its elements";
      }
      unit += extent;
    }
    return unit == leaf->content.size() ? nullptr : "a leaf has contents that belong to no run";
  }
  const auto* inner = static_cast<const Inner*>(node);
  Sums sum;
  for (std::size_t i = 0; i < inner->count; ++i) {
    const Node* child = inner->children[i];
    if (child->parent != inner || child->slot != i) return "a node has the wrong parent or slot";
    sum += inner->sums[i];
    if (const char* wrong = check_node(child, inner->sums[i], expected)) return wrong;
  }
  return sum == sums ? nullptr : "an inner node's elements are miscounted";
}

template <class Buffer>
const char* RunFinder<Buffer>::check(const std::vector<Sequence>& clock) const {
  const Leaf* expected = edge_leaf(false);
  if (const char* wrong = check_node(root_, root_sums_, expected)) return wrong;
  if (expected != nullptr) return "a leaf outside the tree";
  for (Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    for (std::uint32_t s = 0; s < leaf->count; ++s) {
      const Run& run = leaf->runs[s];
      if (!run.is_within(clock)) return "an element beyond the clock";
      for (const ElementId id : {run.id(), run.last()}) {
        const Place place = find(id);
        if (place.leaf != leaf || place.slot != s) return "an element cannot be found by its id";
      }
    }
  }
  return nullptr;
}

}  // namespace rejoin
