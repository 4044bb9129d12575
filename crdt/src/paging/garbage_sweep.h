// Loads the cells in the garbage queue a few at a time, so that they can be collected.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "paging/pager.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/result.h"

namespace rejoin {

class GarbageSweep {
 public:
  // See load_garbage() in host/paging.h.
  Result<bool> load(State& state, Pager& pager, const Clock& stable, std::size_t removed_min);
  // Loads the same cells, but leaves them in the queue. Throws LoadError.
  void read_ahead(State& state, Pager& pager, const Clock& stable, std::size_t removed_min) const;

 private:
  // Deducts the segments that it loads from `bytes`. Returns whether the entry is done.
  bool load_entry(State& state, Pager& pager, const std::vector<std::string>& keys,
                  std::size_t removed_min, std::size_t& bytes);

  bool only_loads_ = false;

  // Where it has stopped within the first entry: a key, and how many of its elements remain.
  std::string key_;
  std::size_t elements_ = SIZE_MAX;
  bool began_in_epoch_ = false;

  // Each checkpoint queues a long sequence again. One pass over it serves all entries of an epoch:
  // those that were in the queue, and ripe, at its start.
  Clock epoch_stable_;
  std::uint64_t epoch_end_ = 0;
  std::set<std::string> passed_;
};

}  // namespace rejoin
