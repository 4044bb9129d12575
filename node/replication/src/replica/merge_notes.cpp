#include "replica/merge_notes.h"

#include "host/merges.h"
#include "host/paging.h"
#include "replica/commits.h"

namespace rejoin::node::merge_notes {

namespace {

void hold_after(Step& step, Micros pause) {
  Micros& due = step.replica.hold_orphans_at;
  if (due != never) return;
  due = step.now() + pause;
  step.wake_by(due);
}

}  // namespace

void on_change(Step& step) {
  (void)catch_load_error([&] { step.counters().conflicts += take_conflict_count(step.document); });
  if (has_orphaned_writes(step.document)) hold_after(step, Micros(1));
}

// Every node that finds such a write holds it under the same id.
void tick(Step& step) {
  if (step.replica.hold_orphans_at > step.now()) return;
  step.replica.hold_orphans_at = never;
  std::size_t held = 0;
  const auto committed =
      commits::transact(step, "rejoin.merge", "holds writes without a target",
                        [&](Transaction& transaction) -> Status {
                          held = hold_orphaned_writes(transaction, step.options().name);
                          return {};
                        });
  if (!committed && !step.is_read_only()) return hold_after(step, step.options().exchange_interval);
  if (committed) step.counters().writes_held += held;
  forget_orphaned_writes(step.document);
}

}  // namespace rejoin::node::merge_notes
