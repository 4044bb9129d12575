// Keeps the cells of paged spaces within the cache size (docs/internals/larger-than-memory.md).
#pragma once

#include <cstddef>
#include <set>

#include "catalog/driver.h"

namespace rejoin::node {

class Cache : Part {
 public:
  Cache(Context& context, Catalog& catalog, Driver& driver, const BatchQueue& log)
      : Part(context), catalog_(catalog), driver_(driver), log_(log) {}

  // Evicts what exceeds the cache, and requests checkpoints if too much of that is unsaved.
  void trim();
  // Evicts all of a space as soon as a checkpoint allows it.
  void release(OpenSpace& space);

 private:
  std::size_t excess() const;
  void evict_released();
  void evict_in_turns();
  void checkpoint(OpenSpace& space) {
    driver_.run(space, [](Step& step) { step.checkpoint_soon(); });
  }

  Catalog& catalog_;
  Driver& driver_;
  const BatchQueue& log_;
  std::set<SpaceId> released_;
  std::size_t hand_ = 0;   // the space whose turn it is
  std::size_t quota_ = 0;  // the bytes that it has yet to give up in this turn
  // The state in which nothing more could be evicted.
  std::size_t stuck_at_bytes_ = 0;
  Position stuck_at_position_ = 0;
};

}  // namespace rejoin::node
