// Part of sequence.cpp: what need not be kept of removed elements once it is stable, and the check
// of what is.
#pragma once

#include <algorithm>
#include <iterator>

#include "sequence/sequence_blocks.h"
#include "sequence/sequence_edit.h"

namespace rejoin {

// ---- Forgetting ----

template <class Buffer>
auto Sequenced<Buffer>::forgettable(const std::vector<Sequence>& stable, Kept kept,
                                    std::span<const ElementId> named, bool& pending) const
    -> ElementRanges {
  // Removals that are remembered are not stable: their elements stay.
  const ElementRanges unstable = removals_.elements();
  const auto is_unstable = [&](const Run& run) {
    return run.holder || !run.is_within(stable) || meet(unstable, run.id(), run.last().sequence);
  };

  std::vector<std::pair<ElementId, std::uint64_t>> gone;
  std::vector<std::pair<ElementId, std::uint64_t>> gap;
  // Those of a part that nobody names.
  const auto let_go = [&](std::pair<ElementId, std::uint64_t> part) {
    auto& [id, count] = part;
    for (auto it = std::lower_bound(named.begin(), named.end(), id);
         it != named.end() && *it < id.plus(count); ++it) {
      const std::uint64_t before = it->sequence - id.sequence;
      if (before > 0) gone.push_back({id, before});
      id = it->plus(1);
      count -= before + 1;
      pending = true;
    }
    if (count > 0) gone.push_back(part);
  };
  const auto end_gap = [&] {
    if (!gap.empty()) {
      // One element stays. Its first is what a later insertion here names as its right origin; its
      // last is what a log that ends here goes on from.
      auto& [id, count] = kept == Kept::first ? gap.front() : gap.back();
      if (kept == Kept::first) id = id.plus(1);
      --count;
      for (const auto& part : gap) let_go(part);
    }
    gap.clear();
  };
  ElementId block;
  std::vector<ElementRange> stored_origins;
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    if (leaf->is_stub()) {
      end_gap();
      std::ranges::copy(leaf->segment->summary.origins, std::back_inserter(stored_origins));
    }
    for (std::size_t s = 0; s < leaf->count; ++s) {
      const Run& run = leaf->runs[s];
      // Who has not heard of its move sees what is away as live.
      if (run.live || run.away) {
        end_gap();
        continue;
      }
      // Another replica may still see this run as live, so it separates gaps too.
      if (is_unstable(run)) {
        pending = true;
        end_gap();
        continue;
      }
      // A replica that starts empty can put a new block between any two. The first element of the
      // second then becomes a right origin. (A stable run is settled, so `left` is its root.)
      if (kept == Kept::first && run.left != block) end_gap();
      block = run.left;
      gap.push_back({run.id(), run.length});
    }
  }
  end_gap();
  // Stubs keep their origins, even if they are stable, until they are loaded and settled.
  return stored_origins.empty() ? gone : without(gone, std::move(stored_origins));
}

template <class Buffer>
bool Sequenced<Buffer>::settle(const std::vector<Sequence>& stable, bool& pending) {
  struct Origins {
    ElementId id;
    std::uint64_t count;
    ElementId left;
    ElementId right;
    bool settled;
  };
  std::vector<Origins> all;
  bool any = false;
  // A stub stands for three pieces without elements, which tell the blocks at its ends.
  constexpr std::size_t pieces_per_stub = 3;
  const auto add_stub = [&](const Outline& stub) {
    const ElementId some = stub.first;
    for (const ElementId block : {stub.first_block, stub.last_block}) {
      all.push_back({{}, 0, stub.has_anchor() ? block : some, {}, stub.has_anchor()});
    }
    all.push_back({{}, 0, stub.opens_block ? ElementId{} : some, some, false});
  };
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    if (leaf->is_stub()) add_stub(leaf->outline());
    for (std::size_t r = 0; r < leaf->count; ++r) {
      const Run& run = leaf->runs[r];
      const bool is_stable = run.is_within(stable);
      any = any || (is_stable && !run.settled);
      pending = pending || !is_stable;
      all.push_back({run.id(), run.length, run.left, run.right, run.settled});
    }
  }
  if (!any) return false;
  const std::vector<ElementId> roots = block_roots(all);
  auto root = roots.begin();
  for (Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    if (leaf->is_stub()) root += pieces_per_stub;
    for (std::size_t r = 0; r < leaf->count; ++r, ++root) {
      Run& run = leaf->runs[r];
      if (!run.is_within(stable)) continue;
      if (!run.settled) leaf->note_change();
      run.left = *root;
      run.right = {};
      run.settled = true;
    }
    for (std::size_t r = leaf->count; r-- > 0;) merge_with_next(leaf, r);
  }
  cursor_.leaf = nullptr;
  return true;
}

template <class Buffer>
auto Sequenced<Buffer>::forget_elements(const std::vector<Sequence>& stable, Kept kept,
                                        std::vector<ElementId> named) -> Forgotten {
  // Settling alone is not worth rewriting segments.
  if (!unpruned_ || (loader_ && root_sums_.live == root_sums_.total)) return {};
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
    for (std::size_t s = 0; s < leaf->count; ++s) {
      const Run& run = leaf->runs[s];
      if (run.is_within(stable)) continue;
      named.push_back(run.left);
      named.push_back(run.right);
    }
  }
  std::sort(named.begin(), named.end());
  named.erase(std::unique(named.begin(), named.end()), named.end());
  bool later = false;
  const bool settled = settle(stable, later);
  const auto gone = forgettable(stable, kept, named, later);
  unpruned_ = later;
  std::uint64_t elements = 0;
  for (const auto& [id, count] : gone) {
    erase(id, count);
    elements += count;
  }
  if (elements > 0) rebuild();
  return {elements, settled, later};
}

template <class Buffer>
void Sequenced<Buffer>::load_garbage(const std::vector<Sequence>& stable, std::size_t& remaining,
                                     FunctionRef<bool()> is_full) const {
  const auto is_ripe_stub = [&](const Leaf* leaf) {
    if (!leaf->is_stub()) return false;
    const SegmentSummary& stub = leaf->segment->summary;
    return leaf->segment->is_directory ? stub.has_element_within(stable)
                                       : !stub.has_write_beyond(stable);
  };
  const auto is_removed = [](const Run& run) { return !run.live && !run.away; };
  const auto have_gap_between = [&](const Leaf* a, const Leaf* b) {
    return (a->is_stub() ? a->outline().ends_removed : is_removed(a->runs[a->count - 1])) &&
           (b->is_stub() ? b->outline().starts_removed : is_removed(b->runs[0]));
  };
  remaining = root_sums_.live == root_sums_.total ? 0 : std::min(remaining, root_sums_.total);
  while (remaining > 0) {
    const std::size_t rank = root_sums_.total - remaining;
    std::size_t offset = rank;
    const Leaf* leaf = leaf_at(offset);
    std::size_t before_rank = rank - offset - 1;
    const Leaf* before = rank == offset ? nullptr : leaf_at(before_rank);
    const bool continues_gap = before != nullptr && have_gap_between(before, leaf);
    if (is_ripe_stub(leaf) && (continues_gap || leaf->outline().has_garbage)) {
      loader_->load(*leaf->segment);
    } else if (continues_gap && !leaf->is_stub() && is_ripe_stub(before)) {
      loader_->load(*before->segment);
    } else {
      remaining -= sums_of(leaf).total - offset;
      if (is_full()) return;
    }
  }
}

}  // namespace rejoin
