#include "engine/spaces/space_use.h"

#include <mutex>
#include <shared_mutex>
#include <utility>

namespace rejoin::node {
namespace {

template <class Lock>
bool take_turn(SharedSpace& space, const SharedCore& core) {
  Lock turn(space.turns(), std::defer_lock);
  if (!NoDiskWaits::is_active() || !space.has_evicted()) {
    lock_or_abort(turn, &core);
  } else if (!turn.try_lock()) {
    NoDiskWaits::refuse();
    return false;
  }
  turn.release();
  return true;
}

}  // namespace

SpaceUse::SpaceUse(SharedCore& core, SpaceTable::Entry space, Mode mode)
    : core_(core), space_(std::move(space)), mode_(mode) {
  has_entered_ = mode_ == Mode::shared
                     ? take_turn<std::shared_lock<FairSharedMutex>>(*space_, core_)
                     : take_turn<std::unique_lock<FairSharedMutex>>(*space_, core_);
  if (!has_entered_) return;
  space_->enter();
  loads_before_ = loads();
}

// NOLINTNEXTLINE(bugprone-exception-escape): publishing throws only if memory is exhausted
SpaceUse::~SpaceUse() {
  if (!has_entered_) return;
  const bool is_exclusive = mode_ == Mode::exclusive;
  const bool has_loaded = loads() != loads_before_;  // so the core may have to evict
  const bool has_changed = is_exclusive && (has_loaded || lease().has_changes());
  if (has_changed) core_.spaces().note_changed(space_);
  const bool is_awaited = space_->leave(is_exclusive);
  is_exclusive ? space_->turns().unlock() : space_->turns().unlock_shared();

  if (is_awaited) {
    core_.spaces().note_changed(space_);
    core_.move().publish(false);
  } else if (has_changed && submit_ == Submit::soon) {
    core_.collect_soon();
  } else if (has_changed && (submit_ == Submit::now || has_loaded)) {
    core_.collect_now();
  }
}

std::uint64_t SpaceUse::loads() const {
  const CellCache* cache = lease().cache();
  return cache == nullptr ? 0 : cache->loads;
}

}  // namespace rejoin::node
