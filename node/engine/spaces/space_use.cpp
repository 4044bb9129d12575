#include "engine/spaces/space_use.h"

#include <mutex>
#include <shared_mutex>
#include <utility>

namespace rejoin::node {
namespace {

template <class Lock>
bool take_turn(SharedSpace& space, const SharedCore& core, bool may_wait) {
  Lock turn(space.turns(), std::defer_lock);
  if (may_wait) {
    lock_or_abort(turn, &core);
  } else if (!turn.try_lock()) {
    return false;
  }
  turn.release();
  return true;
}

}  // namespace

SpaceUse::SpaceUse(SharedCore& core, SpaceTable::Entry space, Mode mode)
    : core_(core), space_(std::move(space)), mode_(mode) {
  const bool is_exclusive = mode_ == Mode::exclusive;
  const bool may_wait = !NoDiskWaits::is_active() || !space_->has_evicted();
  has_turn_ = is_exclusive ? take_turn<std::unique_lock<FairSharedMutex>>(*space_, core_, may_wait)
                           : take_turn<std::shared_lock<FairSharedMutex>>(*space_, core_, may_wait);
  has_entered_ = has_turn_ && space_->enter(is_exclusive, may_wait);
  if (!has_entered_) return;
  lease().prepare();
  loads_before_ = loads();
}

SharedCore::Mover SpaceUse::hand_to_core() {
  has_entered_ = false;
  space_->leave();
  SharedCore::Mover core = core_.move();
  core_.spaces().note_changed(space_);
  return core;
}

// NOLINTNEXTLINE(bugprone-exception-escape): publishing throws only if memory is exhausted
SpaceUse::~SpaceUse() {
  // After a load, the core may have to evict.
  const bool has_loaded = has_entered_ && loads() != loads_before_;
  const bool has_changed =
      has_loaded || (has_entered_ && mode_ == Mode::exclusive && lease().has_changes());
  if (has_changed) core_.spaces().note_changed(space_);
  const bool is_awaited = has_entered_ && space_->leave();
  if (has_turn_)
    mode_ == Mode::exclusive ? space_->turns().unlock() : space_->turns().unlock_shared();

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
