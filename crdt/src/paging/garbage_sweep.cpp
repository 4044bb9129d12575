#include "paging/garbage_sweep.h"

#include <algorithm>

#include "segments/segments.h"

namespace rejoin {

Result<bool> GarbageSweep::load(State& state, Pager& pager, const Clock& stable,
                                std::size_t removed_min) {
  constexpr std::size_t cells_per_call = 256;
  constexpr std::size_t segment_bytes_per_call = 512U << 10;
  CheckpointIndex& index = pager.index();
  std::size_t bytes = std::min(segment_bytes_per_call, pager.cache().load_bytes_max / 8);
  std::size_t count = 0;
  const Status loaded = catch_load_error([&] {
    for (std::uint64_t entry = index.garbage().first; count < cells_per_call; ++entry) {
      const auto keys = index.ripe_garbage(entry, stable);
      if (!keys) return;
      if (stable != epoch_stable_ || entry >= epoch_end_) {
        epoch_stable_ = stable;
        epoch_end_ = index.garbage().end;
        passed_.clear();
        began_in_epoch_ = false;
      }
      const bool is_done = load_entry(state, pager, *keys, removed_min, bytes);
      ++count;
      for (const std::string& key : *keys) count += GarbageEntry::weight_of(key);
      if (!is_done) return;
      if (!only_loads_) index.pop_garbage();
    }
  });
  // What was loaded before a failure must be collected now: its entries have left the queue.
  if (!loaded && count == 0) return loaded.error();
  return count > 0;
}

void GarbageSweep::read_ahead(State& state, Pager& pager, const Clock& stable,
                              std::size_t removed_min) const {
  GarbageSweep copy = *this;
  copy.only_loads_ = true;
  if (const Result<bool> loaded = copy.load(state, pager, stable, removed_min); !loaded)
    throw LoadError(loaded.error());
}

bool GarbageSweep::load_entry(State& state, Pager& pager, const std::vector<std::string>& keys,
                              std::size_t removed_min, std::size_t& bytes) {
  const CellCache& cache = pager.cache();
  for (auto key = std::ranges::lower_bound(keys, key_); key != keys.end(); ++key) {
    const NodeIndex index = pager.load_key(*key);
    if (index == no_node) continue;
    const Node& node = state.tree.node(index);
    if (!only_loads_) {
      state.cells.remember_for_prune(index);
      if (is_sequence(node.type)) state.cells.remember_for_settling(index);
    }
    const Segments* segments = Segments::of(node);
    if (segments == nullptr || !segments->has_garbage() || passed_.contains(*key)) continue;

    const bool resumes = *key == key_;
    std::size_t remaining = resumes ? elements_ : SIZE_MAX;
    const std::size_t loaded_max = cache.loaded_bytes + bytes;
    with_existing_sequence(node, [&](const auto& sequence) {
      // The records of its removals stay in their segments, too.
      if (sequence.total_count() - sequence.live_count() < removed_min) remaining = 0;
      sequence.load_garbage(state.writers.dense_with_retired(epoch_stable_), remaining,
                            [&] { return cache.loaded_bytes > loaded_max; });
    });
    bytes = loaded_max - std::min(loaded_max, cache.loaded_bytes);
    if (remaining > 0) {
      began_in_epoch_ |= !resumes;
      key_ = *key;
      elements_ = remaining;
      return false;
    }
    if (!resumes || began_in_epoch_) passed_.insert(*key);
  }
  key_.clear();
  return true;
}

}  // namespace rejoin
