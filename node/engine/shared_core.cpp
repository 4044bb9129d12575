#include "engine/shared_core.h"

#include <utility>

namespace rejoin::node {
namespace {

// Takes the lock of `core`, or aborts if the application's callbacks have formed a deadlock.
template <class Lock>
void acquire(Lock& lock, const SharedCore& core) {
  if (!HeldResource::is_any_held()) return lock.lock();
  core.require_not_held();
  if (lock.try_lock()) return;
  const BlockedWait blocking(&core);
  REJOIN_REQUIRE(!blocking.is_deadlock(),
                 "callbacks of two nodes wait for each other; do not use another node inside a "
                 "callback of transact() or read()");
  lock.lock();
}

}  // namespace

SharedCore::SharedCore(CoreOptions options, Publish publish)
    : core_(std::move(options), time_now()), publish_(std::move(publish)) {}

SharedCore::Reader::Reader(const SharedCore& shared)
    : lock_(shared.mutex_, std::defer_lock), shared_(shared) {
  acquire(lock_, shared);
}

SharedCore::Mover::Mover(SharedCore& shared)
    : lock_(shared.mutex_, std::defer_lock), shared_(shared) {
  acquire(lock_, shared);
}

SharedCore::Reader SharedCore::read() const { return Reader(*this); }

SharedCore::Mover SharedCore::move() { return Mover(*this); }

Status SharedCore::Mover::wake(const std::string& space) const {
  Core& core = shared_.core_;
  if (core.note_use(space) || !core.has_space(space)) return {};
  Status woken = core.wake(space, time_now());
  if (!is_closing()) publish(true);
  return woken;
}

Result<SharedCore::Reader> SharedCore::read_awake(const std::string& space) {
  if (Reader core = read(); core->note_use(space)) return core;
  REJOIN_TRY_ASSIGN(const SpacePin awake, pin(space));
  return read();
}

Result<SpacePin> SharedCore::pin(const std::string& space) {
  if (SpacePin awake = read()->pin(space)) return awake;
  const Mover core = move();
  REJOIN_TRY(core.wake(space));
  return core->pin(space);
}

void SharedCore::require_not_held() const {
  REJOIN_REQUIRE(!HeldResource::is_held(this),
                 "the callback passed to transact(), read() or async_wait() called the same node, "
                 "which would deadlock. Use the callback's argument, and call the node before or "
                 "after it.");
}

}  // namespace rejoin::node
