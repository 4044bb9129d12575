// Part of sequence.cpp: changing the tree of runs.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "rejoin/crdt/assert.h"
#include "sequence/runs/run_tree_find.h"

namespace rejoin {

template <class Buffer>
void RunTree<Buffer>::add_sums(Node* node, const Sums& sums) {
  for (; node != nullptr; node = node->parent) sums_of(node) += sums;
}

template <class Buffer>
void RunTree<Buffer>::subtract_sums(Node* node, const Sums& sums) {
  for (; node != nullptr; node = node->parent) sums_of(node) -= sums;
}

template <class Buffer>
Run RunTree<Buffer>::run_of(const Piece& piece) {
  return {piece.id.sequence,
          piece.left,
          piece.right,
          piece.id.replica,
          static_cast<std::uint32_t>(piece.count),
          piece.live,
          piece.away,
          piece.holder,
          piece.settled};
}

// Whatever changes at or behind the run of the cursor leaves it valid; before it, not.
template <class Buffer>
void RunTree<Buffer>::changed_at(const Place& place) {
  place.leaf->note_change();
  if (cursor_.leaf != place.leaf) {
    cursor_.leaf = nullptr;
  } else if (place.slot < cursor_.slot || place.offset == 0) {
    cursor_.slot = 0;
    cursor_.run_start = 0;
    cursor_.unit = 0;
  }
}

template <class Buffer>
void RunTree<Buffer>::open_slot(Leaf* leaf, std::size_t slot) {
  REJOIN_ASSERT(leaf->count < runs_max);
  leaf->make_room_for(leaf->count + 1u);
  Run* const runs = leaf->runs;
  std::uint16_t* const extents = leaf->extents;
  std::move_backward(runs + slot, runs + leaf->count, runs + leaf->count + 1);
  std::move_backward(extents + slot, extents + leaf->count, extents + leaf->count + 1);
  ++leaf->count;
}

template <class Buffer>
void RunTree<Buffer>::close_slot(Leaf* leaf, std::size_t slot) {
  Run* const runs = leaf->runs;
  std::uint16_t* const extents = leaf->extents;
  std::move(runs + slot + 1, runs + leaf->count, runs + slot);
  std::move(extents + slot + 1, extents + leaf->count, extents + slot);
  --leaf->count;
}

// True when the elements of `next`, which stands right behind `run`, were inserted as if typed on
// after its own, or both are settled in one block.
inline bool follows(const Run& run, const Run& next) {
  return run.replica == next.replica && run.first + run.length == next.first &&
         run.settled == next.settled && next.left == run.left_of(run.length) &&
         next.right == run.right;
}

// True when both can be one run.
inline bool continues(const Run& run, const Run& next) {
  return run.is_like(next) && follows(run, next) &&
         std::uint32_t{run.length} + next.length <= run_length_max;
}

template <class Buffer>
void RunTree<Buffer>::merge_with_next(Leaf* leaf, std::size_t slot) {
  if (slot + 1 >= leaf->count) return;
  Run& run = leaf->runs[slot];
  const Run& next = leaf->runs[slot + 1];
  const std::size_t extent = std::size_t{leaf->extents[slot]} + leaf->extents[slot + 1];
  if (!continues(run, next) || extent > Content<Buffer>::run_max) return;
  run.length += next.length;
  leaf->extents[slot] = static_cast<std::uint16_t>(extent);
  close_slot(leaf, slot + 1);
}

template <class Buffer>
void RunTree<Buffer>::add_sibling(Node* node, Node* fresh, const Sums& moved) {
  if (node->parent == nullptr) {
    auto* inner = new Inner;
    inner->count = 1;
    inner->children[0] = node;
    inner->sums[0] = root_sums_;
    node->parent = inner;
    node->slot = 0;
    root_ = inner;
  }
  Inner* into = node->parent;
  std::size_t at = node->slot + 1u;
  if (into->count == children_max) {
    // At the end the old node stays full: what is appended goes on there.
    const std::size_t keep = at == children_max ? children_max : children_max / 2;
    auto* half = new Inner;
    Sums half_sums;
    for (std::size_t i = keep; i < children_max; ++i) {
      half->children[half->count] = into->children[i];
      half->sums[half->count] = into->sums[i];
      into->children[i]->parent = half;
      into->children[i]->slot = half->count++;
      half_sums += into->sums[i];
    }
    into->count = static_cast<std::uint16_t>(keep);
    add_sibling(into, half, half_sums);
    if (at > keep || keep == children_max) {
      into = half;
      at -= keep;
    }
  }
  for (std::size_t i = into->count; i > at; --i) {
    into->children[i] = into->children[i - 1];
    into->sums[i] = into->sums[i - 1];
    into->children[i]->slot = static_cast<std::uint16_t>(i);
  }
  ++into->count;
  into->children[at] = fresh;
  into->sums[at] = Sums{};
  fresh->parent = into;
  fresh->slot = static_cast<std::uint16_t>(at);
  subtract_sums(node, moved);
  add_sums(fresh, moved);
}

template <class Buffer>
void RunTree<Buffer>::split_leaf(Leaf* leaf, std::size_t at) {
  auto* fresh = new Leaf;
  fresh->is_leaf = true;
  fresh->segment = leaf->segment;
  if (at < leaf->count || leaf->segment == nullptr) fresh->make_room_for(runs_max);
  const std::size_t unit = leaf->unit_of(at);
  fresh->content.assign(
      std::make_move_iterator(leaf->content.begin() + static_cast<std::ptrdiff_t>(unit)),
      std::make_move_iterator(leaf->content.end()));
  leaf->content.resize(unit);
  if (root_->is_leaf && unindexed_ == nullptr) {
    for (std::size_t s = 0; s < at; ++s) {
      index_.put(leaf->runs[s].id(), leaf->runs[s].length, leaf);
    }
  }
  for (std::size_t s = at; s < leaf->count; ++s) {
    const Run& run = leaf->runs[s];
    fresh->extents[fresh->count] = leaf->extents[s];
    fresh->runs[fresh->count++] = run;
    index_.put(run.id(), run.length, fresh);
  }
  leaf->count = static_cast<std::uint16_t>(at);
  fresh->next = leaf->next;
  leaf->next = fresh;
  add_sibling(leaf, fresh, fresh->count == 0 ? Sums{} : fresh->sums());
  cursor_.leaf = nullptr;
}

template <class Buffer>
auto RunTree<Buffer>::make_room(Place place, std::size_t extra) -> Place {
  Leaf* leaf = place.leaf;
  const bool full = leaf->count + extra > runs_max;
  if (!full && leaf->content.size() <= Content<Buffer>::leaf_max) return place;
  std::size_t at = leaf->count / 2u;
  const bool at_end = place.slot == leaf->count || (place.slot + 1u == leaf->count &&
                                                    place.offset == leaf->runs[place.slot].length);
  if (at_end) {
    // Appending: leave this leaf full.
    split_leaf(leaf, leaf->count);
    return {leaf->next, 0, 0};
  }
  if (!full) {
    at = 1;
    for (std::size_t unit = leaf->extents[0];
         at + 1 < leaf->count && unit * 2 < leaf->content.size(); ++at) {
      unit += leaf->extents[at];
    }
  }
  split_leaf(leaf, at);
  if (place.slot < at) return place;
  return {leaf->next, static_cast<std::uint32_t>(place.slot - at), place.offset};
}

template <class Buffer>
auto RunTree<Buffer>::split_run(Place place) -> Place {
  place = make_room(place, 1);
  Leaf* leaf = place.leaf;
  open_slot(leaf, place.slot + 1u);
  Run& run = leaf->runs[place.slot];
  Run& rest = leaf->runs[place.slot + 1];
  rest = run;
  const std::size_t units = leaf->units(place.slot, leaf->unit_of(place.slot), place.offset);
  leaf->extents[place.slot + 1] = static_cast<std::uint16_t>(leaf->extents[place.slot] - units);
  leaf->extents[place.slot] = static_cast<std::uint16_t>(units);
  rest.left = run.left_of(place.offset);
  run.length = place.offset;
  rest.first += place.offset;
  rest.length -= place.offset;
  changed_at({leaf, place.slot, 1});
  return {leaf, place.slot + 1, 0};
}

// ---- Runs come ----

template <class Buffer>
template <class Each>
void RunTree<Buffer>::in_short_runs(Run run, Slice content, Each each) {
  using C = Content<Buffer>;
  while (run.live && content.size() > C::run_max) {
    std::size_t elements = 0;
    std::size_t units = 0;
    if (content.size() == run.length) {
      units = elements = C::run_max;
    } else {
      while (units + C::width(content, units) <= C::run_max) {
        units += C::width(content, units);
        ++elements;
      }
    }
    Run part = run;
    part.length = static_cast<std::uint32_t>(elements);
    each(part, Slice(content.data(), units));
    content = Slice(content.data() + units, content.size() - units);
    run.left = run.left_of(elements);
    run.first += elements;
    run.length -= part.length;
  }
  if (run.length > 0) each(run, content);
}

template <class Buffer>
void RunTree<Buffer>::put_run(Place place, Run run, Slice content) {
  const ElementId first = run.id();
  in_short_runs(run, content, [&](const Run& part, Slice part_content) {
    if (part.id() != first) {
      place = find({part.replica, part.first - 1});
      ++place.offset;
    }
    put_short_run(place, part, part_content);
  });
}

template <class Buffer>
void RunTree<Buffer>::put_short_run(Place place, const Run& run, Slice content) {
  using C = Content<Buffer>;
  unpruned_ = true;
  const auto extent = static_cast<std::uint16_t>(content.size());
  const Sums sums{run.live ? run.length : 0u, run.length, extent, C::wide(content, run.length)};
  if (place.offset == 0 && place.slot > 0) {
    --place.slot;
    place.offset = place.leaf->runs[place.slot].length;
  }
  const auto types_on = [&] {
    if (place.slot >= place.leaf->count) return false;
    const Run& before = place.leaf->runs[place.slot];
    return place.offset == before.length && continues(before, run) &&
           std::size_t{place.leaf->extents[place.slot]} + extent <= C::run_max;
  };
  bool extends = types_on();
  if (!extends || place.leaf->content.size() > C::leaf_max) {
    place = make_room(place, 2);
    extends = types_on();
  }
  Leaf* leaf = place.leaf;
  std::size_t unit;
  if (extends) {
    Run& before = leaf->runs[place.slot];
    unit = leaf->unit_of(place.slot + 1u);
    before.length += run.length;
    leaf->extents[place.slot] = static_cast<std::uint16_t>(leaf->extents[place.slot] + extent);
    changed_at({leaf, place.slot, 1});
  } else {
    if (place.slot < leaf->count && place.offset > 0) {
      if (place.offset < leaf->runs[place.slot].length) {
        place = split_run(place);
      } else {
        place = {leaf, place.slot + 1, 0};
      }
    }
    leaf = place.leaf;
    open_slot(leaf, place.slot);
    leaf->runs[place.slot] = run;
    leaf->extents[place.slot] = extent;
    unit = leaf->unit_of(place.slot);
    changed_at(place.slot == 0 ? place : Place{leaf, place.slot - 1, 1});
  }
  leaf->content.insert(leaf->content.begin() + static_cast<std::ptrdiff_t>(unit), content.begin(),
                       content.end());
  if (unindexed_ != nullptr) {
    unindexed_->push_back({run.id(), run.length, leaf});
  } else if (!root_->is_leaf) {
    index_.put(run.id(), run.length, leaf);
  }
  add_sums(leaf, sums);
}

template <class Buffer>
bool RunTree<Buffer>::type_on(const Place& place, ElementId right, ElementId id,
                              std::uint32_t count, Slice content) {
  using C = Content<Buffer>;
  Leaf* leaf = place.leaf;
  if (cursor_.leaf != leaf || cursor_.slot != place.slot || place.offset == 0) return false;
  Run& run = leaf->runs[place.slot];
  std::uint16_t& extent = leaf->extents[place.slot];
  if (!run.live || run.holder || run.settled || place.offset != run.length ||
      run.replica != id.replica || run.first + run.length != id.sequence || !(run.right == right) ||
      extent + content.size() > C::run_max || leaf->content.size() > C::leaf_max) {
    return false;
  }
  leaf->content.insert(leaf->content.begin() + static_cast<std::ptrdiff_t>(cursor_.unit + extent),
                       content.begin(), content.end());
  unpruned_ = true;
  leaf->note_change();
  run.length += count;
  extent = static_cast<std::uint16_t>(extent + content.size());
  if (!root_->is_leaf) index_.put(id, count, leaf);
  add_sums(leaf, {count, count, content.size(), C::wide(content, count)});
  return true;
}

template <class Buffer>
void RunTree<Buffer>::append(std::span<const Piece> pieces) {
  std::vector<typename IdIndex<Leaf>::Range> ranges;
  ranges.reserve(pieces.size());
  unindexed_ = &ranges;
  Leaf* leaf = edge_leaf(true);
  std::size_t units = 0;
  for (const Piece& piece : pieces) units += piece.content.size();
  if (units <= Content<Buffer>::leaf_max) leaf->content.reserve(units);
  for (const Piece& piece : pieces) {
    in_short_runs(run_of(piece), piece.content, [&](const Run& run, Slice content) {
      put_short_run({leaf, leaf->count, 0}, run, content);
      if (leaf->next != nullptr) leaf = leaf->next;
    });
  }
  unindexed_ = nullptr;
  if (root_->is_leaf) return;
  std::sort(ranges.begin(), ranges.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  index_.build(ranges);
}

template <class Buffer>
void RunTree<Buffer>::rebuild() {
  if (loader_) return;  // the next checkpoint joins the segments that have shrunk
  std::vector<Piece> pieces;
  for_each_piece([&](const Piece& piece) { pieces.push_back(piece); });
  RunTree fresh;
  fresh.append(pieces);
  std::swap(root_, fresh.root_);
  std::swap(root_sums_, fresh.root_sums_);
  std::swap(index_, fresh.index_);
  cursor_.leaf = nullptr;
}

// ---- Elements go ----

template <class Buffer>
void RunTree<Buffer>::mark_removed(Place place, std::uint32_t count) {
  Leaf* leaf = place.leaf;
  const auto at = [&]() -> Run& { return leaf->runs[place.slot]; };
  const bool from_begin = place.offset == 0;
  const bool to_end = place.offset + count == at().length;
  // Removed on both sides, or next to nothing that was removed: at most two runs more.
  const bool joins_next = to_end && !from_begin && place.slot + 1u < leaf->count && [&] {
    const Run& next = leaf->runs[place.slot + 1];
    return !next.live && !next.away && next.holder == at().holder && follows(at(), next) &&
           next.length + count <= run_length_max;
  }();
  if (!joins_next && !(from_begin && to_end)) {
    place = make_room(place, 2);
    leaf = place.leaf;
  }
  const std::size_t begin = leaf->unit_of(place.slot);
  const std::size_t all = leaf->extents[place.slot];
  const std::size_t skipped = leaf->units(place.slot, begin, place.offset);
  const std::size_t units =
      (to_end ? all : leaf->units(place.slot, begin, place.offset + count)) - skipped;
  const auto from = leaf->content.begin() + static_cast<std::ptrdiff_t>(begin + skipped);
  const Sums sums{count, 0, units,
                  Content<Buffer>::wide(leaf->slice(begin + skipped, units), count)};
  leaf->content.erase(from, from + static_cast<std::ptrdiff_t>(units));
  subtract_sums(leaf, sums);
  changed_at(place);
  if (joins_next) {
    Run& next = leaf->runs[place.slot + 1];
    next.first -= count;
    next.length += count;
    next.left = at().left_of(place.offset);
    at().length -= count;
    leaf->extents[place.slot] = static_cast<std::uint16_t>(all - units);
    return;
  }
  const Run whole = at();
  std::uint32_t slot = place.slot;
  if (!from_begin) {
    at().length = place.offset;
    leaf->extents[slot] = static_cast<std::uint16_t>(skipped);
    open_slot(leaf, ++slot);
  }
  leaf->runs[slot] = {whole.first + place.offset,
                      whole.left_of(place.offset),
                      whole.right,
                      whole.replica,
                      count,
                      false,
                      false,
                      whole.holder,
                      whole.settled};
  leaf->extents[slot] = 0;
  if (!to_end) {
    open_slot(leaf, slot + 1u);
    leaf->runs[slot + 1] = {whole.first + place.offset + count,
                            whole.left_of(place.offset + count),
                            whole.right,
                            whole.replica,
                            whole.length - place.offset - count,
                            true,
                            false,
                            whole.holder,
                            whole.settled};
    leaf->extents[slot + 1] = static_cast<std::uint16_t>(all - skipped - units);
  }
  merge_with_next(leaf, slot);
  if (slot > 0) merge_with_next(leaf, slot - 1u);
}

template <class Buffer>
auto RunTree<Buffer>::isolate(ElementId id, std::uint64_t& count) -> Place {
  Place place = find(id);
  REJOIN_ASSERT(place.leaf != nullptr);
  if (place.offset > 0) place = split_run(place);
  const Run& run = place.leaf->runs[place.slot];
  if (run.length > count) {
    (void)split_run({place.leaf, place.slot, static_cast<std::uint32_t>(count)});
    place = find(id);
  }
  count = place.leaf->runs[place.slot].length;
  place.leaf->note_change();
  cursor_.leaf = nullptr;
  return place;
}

template <class Buffer>
void RunTree<Buffer>::erase(ElementId id, std::uint64_t count) {
  while (count > 0) {
    std::uint64_t n = count;
    const Place place = isolate(id, n);
    Leaf* leaf = place.leaf;
    const Run run = leaf->runs[place.slot];
    const std::size_t unit = leaf->unit_of(place.slot);
    const std::uint16_t extent = leaf->extents[place.slot];
    const Sums sums{run.live ? run.length : 0u, run.length, extent,
                    Content<Buffer>::wide(leaf->slice(unit, extent), run.length)};
    const auto from = leaf->content.begin() + static_cast<std::ptrdiff_t>(unit);
    leaf->content.erase(from, from + extent);
    close_slot(leaf, place.slot);
    if (place.slot > 0) merge_with_next(leaf, place.slot - 1u);
    subtract_sums(leaf, sums);
    id.sequence += n;
    count -= n;
  }
}

template <class Buffer>
void RunTree<Buffer>::restore(ElementId id, std::uint64_t count, Slice content) {
  while (count > 0) {
    std::uint64_t n = std::min<std::uint64_t>(count, Content<Buffer>::run_max / 4);
    const Place place = isolate(id, n);
    Leaf* leaf = place.leaf;
    Run& run = leaf->runs[place.slot];
    const std::size_t units = Content<Buffer>::units(content, n);
    const Slice part(content.data(), units);
    leaf->content.insert(
        leaf->content.begin() + static_cast<std::ptrdiff_t>(leaf->unit_of(place.slot)),
        part.begin(), part.end());
    run.live = true;
    run.away = false;
    leaf->extents[place.slot] = static_cast<std::uint16_t>(units);
    add_sums(leaf, {run.length, 0, units, Content<Buffer>::wide(part, run.length)});
    merge_with_next(leaf, place.slot);
    if (place.slot > 0) merge_with_next(leaf, place.slot - 1u);
    content = Slice(content.data() + units, content.size() - units);
    id.sequence += n;
    count -= n;
  }
}

template <class Buffer>
template <class Change>
void RunTree<Buffer>::change_state(ElementId id, Change change) {
  std::uint64_t one = 1;
  const Place place = isolate(id, one);
  change(place.leaf->runs[place.slot]);
  merge_with_next(place.leaf, place.slot);
  if (place.slot > 0) merge_with_next(place.leaf, place.slot - 1u);
  unpruned_ = true;
}

}  // namespace rejoin
