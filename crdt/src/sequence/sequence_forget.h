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
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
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
  return gone;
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
  for (const Leaf* leaf = edge_leaf(false); leaf != nullptr; leaf = leaf->next) {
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
    for (std::size_t r = 0; r < leaf->count; ++r, ++root) {
      Run& run = leaf->runs[r];
      if (!run.is_within(stable)) continue;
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
  if (!unpruned_) return {};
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

}  // namespace rejoin
