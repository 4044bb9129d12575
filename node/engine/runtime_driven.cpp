// A runtime on a simulated machine. Its driver gives the core all inputs, and takes all outputs.
#include <utility>

#include "engine/runtime.h"
#include "engine/spaces/space_use.h"

namespace rejoin::node {

std::shared_ptr<Runtime> Runtime::driven_by(RuntimeDriver& driver, NodeOptions options,
                                            CoreOptions core, DecrementCheck check_decrement) {
  std::shared_ptr<Runtime> runtime(
      new Runtime(std::move(options), std::move(core), check_decrement));
  runtime->driver_ = &driver;
  runtime->network_.leave_to_driver();
  return runtime;
}

std::shared_ptr<Core> Runtime::driven_core() { return {shared_from_this(), &*core_.move()}; }

NodeHandle Runtime::handle() { return NodeHandle(shared_from_this()); }

void Runtime::start_driven() {
  const auto core = core_.move();
  readiness_.begin(time_now(), false);
  fills_.start(*core);
  member_changes_.begin(*core);
  has_started_ = true;
  started_at_ = steady_now();
  just_started_ = true;
}

void Runtime::enter_machine() const { Machine::current = driver_; }

void Runtime::collect() { core_.move().collect(); }

bool Runtime::follow(const Outputs& outputs) {
  const auto core = core_.move();
  note_dormancy(core, outputs.suspended, outputs.woken);
  note_notices(core, outputs.notices);
  note_removed(core, outputs.removed);
  if (!answer_requests(core)) return false;
  core->sync_now();
  return true;
}

void Runtime::read_ahead(const Load& load) {
  if (SpaceTable::Entry lent = core_.spaces().find(load.space)) {
    SpaceUse use(core_, std::move(lent), SpaceUse::Mode::exclusive);
    use.lease().read_ahead(load.read_ahead);
    (void)use.hand_to_core();
  }
}

void Runtime::crash() {
  core_.move().close();
  waits_.close();
}

Status Runtime::require_real(const std::string& feature) const {
  return is_driven() ? not_simulated(feature) : Status();
}

}  // namespace rejoin::node
