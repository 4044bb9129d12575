#include "replica/expiry.h"

#include <algorithm>

#include "rejoin/crdt/clock_doubt.h"

namespace rejoin::node::expiry {

void tell_time(Step& step) {
  set_clock_doubt(step.document, step.node.time.doubt());
  if (set_time(step.document, WallTime(std::chrono::milliseconds(step.wall_millis()))))
    on_expired(step);
}

void on_expired(Step& step) {
  step.effects.has_changed = step.effects.has_progressed = true;
  if (!step.replica.expiry.is_active) return;
  step.replica.expiry.rest_until = Micros{0};
  plan(step);
}

bool awaits_removal(const Step& step) {
  return awaits_collection(step.document, step.options().name) && !step.is_read_only();
}

void on_change(Step& step) {
  tell_time(step);
  if (!has_expiries(step.document) && !awaits_removal(step)) return;
  Replica::Expiry& state = step.replica.expiry;
  // After a start, the members have yet to connect and to confirm the replica id.
  if (!std::exchange(state.is_active, true) && !awaits_ttl_corrections(step.document))
    state.collect_from = step.now() + step.options().exchange_interval;
  state.rest_until = Micros{0};
  plan(step);
}

void plan(Step& step) {
  Replica::Expiry& state = step.replica.expiry;
  state.next = next_expiry(step.document);
  state.collect_at =
      awaits_removal(step) ? std::max({step.now(), state.collect_from, state.rest_until}) : never;
  step.wake_by(state.collect_at);
}

}  // namespace rejoin::node::expiry
