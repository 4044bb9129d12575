#include "catalog/cache.h"

#include <algorithm>

#include "host/hosting.h"
#include "host/paging.h"

namespace rejoin::node {

namespace {
// In its turn, a space gives up this fraction of its memory. So all spaces age at the same rate.
constexpr std::size_t turns_to_empty_a_space = 16;
// A checkpoint is requested only beyond this fraction of the cache size, so that it frees enough.
constexpr std::size_t tolerated_excess_fraction = 8;

// A space that another thread is using gets its turn when that thread has loaded more of it.
bool is_evictable(const Replica& replica) {
  return replica.durable && replica.try_take() && is_paged(replica.document());
}
}  // namespace

// Cells are measured at checkpoints. Until then, the log stands for their growth.
std::size_t Cache::excess() const {
  const CellCache& cache = *context().paged.cache;
  const std::size_t bytes = cache.bytes + catalog_.logs.total();
  return bytes - std::min(bytes, cache.bytes_max);
}

void Cache::release(OpenSpace& space) {
  if (!is_paged(space.replica.document())) return;
  checkpoint(space);
  released_.insert(space.replica.id);
}

void Cache::evict_released() {
  std::erase_if(released_, [&](SpaceId id) {
    OpenSpace* space = catalog_.find(id);
    if (space == nullptr) return true;
    if (!space->replica.try_take()) return false;
    if (space->replica.log.needs_checkpoint || space->replica.log.in_flight) return false;
    evict(space->replica.document(), SIZE_MAX);
    return true;
  });
}

void Cache::evict_in_turns() {
  const auto& spaces = catalog_.all();
  for (std::size_t idle_turns = 0; excess() > 0 && idle_turns <= spaces.size();) {
    if (quota_ == 0) ++hand_;
    Replica& replica = spaces[hand_ % spaces.size()]->replica;
    std::size_t evicted = 0;
    if (is_evictable(replica)) {
      Document& document = replica.document();
      if (quota_ == 0) quota_ = 1 + resident_bytes(document) / turns_to_empty_a_space;
      evicted = evict(document, std::min(quota_, excess()));
    }
    quota_ = evicted == 0 ? 0 : quota_ - std::min(quota_, evicted);
    idle_turns = evicted == 0 ? idle_turns + 1 : 0;
  }
}

void Cache::trim() {
  if (!context().paged.cache) return;
  CellCache& cache = *context().paged.cache;
  cache.loaded_bytes = 0;
  evict_released();
  if (excess() == 0 || (cache.bytes == stuck_at_bytes_ && log_.durable() == stuck_at_position_ &&
                        excess() <= cache.bytes_max / tolerated_excess_fraction)) {
    return;
  }
  evict_in_turns();
  if (options().memory_max != 0 && excess() > cache.bytes_max / tolerated_excess_fraction) {
    // The memory limit outranks latency, so wait for the spaces that are in use.
    for (const auto& space : catalog_.all()) space->replica.wait_for_users();
    evict_in_turns();
  }
  if (excess() == 0) return;
  stuck_at_bytes_ = cache.bytes;
  stuck_at_position_ = log_.durable();
  if (excess() <= cache.bytes_max / tolerated_excess_fraction) return;
  for (const auto& space : catalog_.all()) {
    if (is_evictable(space->replica) && has_unsaved(space->replica.document())) checkpoint(*space);
  }
}

}  // namespace rejoin::node
