// The part of Core that decides which node makes exclusive writes.
#include <algorithm>
#include <memory>

#include "core_impl.h"
#include "replica/heirs.h"
#include "replica/ownership.h"

namespace rejoin::node {

Result<SpacePin> Core::want_ownership(const std::string& name, Now now) {
  return impl_->run_on(name, now, [&](OpenSpace& space) -> Result<SpacePin> {
    std::weak_ptr<const void>& demand = space.replica.ownership.demand;
    SpacePin turn = demand.lock();
    if (!turn) demand = turn = std::make_shared<SpacePin>(space.use.pin);
    impl_->membership.read();
    impl_->driver.run(space, ownership::want);
    return turn;
  });
}

void Core::end_turn(const std::string& name, Now now) {
  impl_->run(now, [&] {
    OpenSpace* space = impl_->catalog.find(name);
    if (space != nullptr && space->replica.ownership.demand.expired())
      impl_->driver.run(*space, ownership::review);
  });
}

std::optional<Status> Core::owns(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr) return Status(impl_->not_open(name));
  if (impl_->driver.is_owned(*space)) return Status();
  const std::string& refusal = space->replica.ownership.refusal;
  if (refusal.empty()) return std::nullopt;
  return Status(make_error(ErrorCode::busy, "this node cannot obtain the ownership of '" + name +
                                                "' for an exclusive write: " + refusal));
}

Status Core::reclaim_ownership(const std::string& name, Now now) {
  return impl_->run_on(name, now, [&](OpenSpace& space) {
    impl_->membership.read();
    return impl_->driver.run(space, ownership::reclaim);
  });
}

void Core::count_nonexclusive(std::size_t writes) {
  impl_->context.counters.nonexclusive_writes += writes;
}

bool Core::may_reach(const std::string& name, const ReplicaId& writer) const {
  OpenSpace* space = impl_->catalog.find(name);
  return space != nullptr && impl_->driver.ask(*space, [&](const Step& step) {
    return !heirs::contact(step, writer).is_unreachable;
  });
}

bool Core::may_be_device(const std::string& name, const ReplicaId& writer) const {
  OpenSpace* space = impl_->catalog.find(name);
  if (space == nullptr || impl_->node.is_device() || impl_->members.device_patience == Micros{0})
    return false;
  return impl_->driver.ask(*space, [&](const Step& step) {
    return std::ranges::count(step.holders.names(), heirs::contact(step, writer).name) == 0;
  });
}

}  // namespace rejoin::node
