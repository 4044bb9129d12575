// The part of Core that lends spaces to the application's threads.
#include <utility>

#include "core_impl.h"

namespace rejoin::node {

void Core::lend_with(Lender lender) { impl_->leases.lend_with(std::move(lender)); }

Result<std::shared_ptr<Lease>> Core::lend(const std::string& name, Access access, Now now) {
  return impl_->run_on(name, now, [&](OpenSpace& space) -> Result<std::shared_ptr<Lease>> {
    if (access == Access::write) REJOIN_TRY(impl_->driver.run(space, commits::prepare));
    space.replica.wait_for_users();
    return impl_->leases.lend(space);
  });
}

BatchDraft Core::take_draft() {
  trim_cache();
  // With a memory limit, the core must account for the encoded cells at once.
  return impl_->batches.take(options().memory_max == 0);
}

std::optional<Load> Core::begin_wake(const std::string& name) {
  return is_awake(name) ? std::nullopt : impl_->waker.begin_for_host(name);
}

bool Core::try_take(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  return space == nullptr || space->replica.try_take();
}

bool Core::take_or_defer(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  return space == nullptr || space->replica.take_or_defer();
}

bool Core::collect(const std::string& name, Now now) {
  return impl_->run(now, [&] {
    OpenSpace* space = impl_->catalog.find(name);
    if (space == nullptr || !space->loan || !space->replica.take_or_defer() ||
        !std::exchange(space->loan->has_deferred_work, false)) {
      return false;
    }
    const SpaceId id = space->replica.id;
    impl_->driver.run_deferred(*space);
    space->loan->message_bytes = 0;
    impl_->inbox.deliver_deferred(std::exchange(space->loan->messages, {}));
    space = impl_->catalog.find(id);  // a message may have removed it
    if (space != nullptr) impl_->scheduler.resume(*space);
    return true;
  });
}

void Core::release_spaces() { impl_->leases.release_all(); }

}  // namespace rejoin::node
