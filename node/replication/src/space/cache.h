// Keeps the cells of paged spaces within the cache size (docs/internals/larger-than-memory.md).
#pragma once

#include <set>

#include "space/persist_queue.h"
#include "tables.h"

namespace rejoin::node {

class Cache : Part {
 public:
  struct Uses {
    Log& log;
    Spaces& spaces;
  };
  Cache(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Evicts what exceeds the cache, and requests checkpoints if too much of that is unsaved.
  void trim();
  // Evicts all of a space as soon as a checkpoint allows it.
  void release(SpaceReplica& space);

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override { released_.erase(space.index); }
  std::size_t excess() const;
  void evict_released();

  std::set<std::uint32_t> released_;  // by index
  std::size_t hand_ = 0;              // the space whose turn it is
  std::size_t quota_ = 0;             // the bytes that it has yet to give up in this turn
  // The state in which nothing more could be evicted.
  std::size_t stuck_at_bytes_ = 0;
  Position stuck_at_position_ = 0;
};

}  // namespace rejoin::node
