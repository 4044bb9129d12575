// What a node does for want of memory, of a clock, or of a disk that bears a sync for each write.
#include "engine/device/unset_clock.h"
#include "engine/runtime.h"

namespace rejoin::node {

Result<Committed> Runtime::commit_for_caller(const SharedCore::Mover& core,
                                             const std::string& space, const std::string& author,
                                             const std::string& note,
                                             const std::function<Status(Transaction&)>& write) {
  const Now now = time_now();
  if (!readiness_.accepts_writes(*core, network_.discovery(), now)) {
    return make_error(ErrorCode::busy,
                      "this node was away for longer than forget_after_ms, and accepts writes "
                      "once it has caught up; retry, or use another node",
                      space);
  }
  const HeldResource lock(&core_);
  const CacheLookups::Lookup lookup(cache_lookups_, *core);
  Status room = memory_.check_room(*core);
  const auto commit = [&](const std::function<Status(Transaction&)>& change) {
    Result<Committed> committed = core->transact(space, author, note, change, now);
    if (committed && committed->event)
      attachments::renew_references(*core, space, *committed->event, now);
    return committed;
  };
  if (room && !is_clock_unset(now)) return commit(write);
  const auto checked = [&](Transaction& transaction) -> Status {
    if (auto written = write(transaction); !written) return written;
    if (!room && !only_removes(transaction)) return room;
    if (!room && transaction.size() > 0) memory_.note_removal(space);
    return is_clock_unset(now) ? check_expiries(transaction, now) : Status();
  };
  return commit(checked);
}

void Runtime::sync_now() {
  if (options_.sync_every.count() == 0) return;
  const auto core = core_.move();
  if (core.is_closing()) return;
  core->sync_now();
  core.publish(false);
}

void Runtime::end_sync_window_for(const std::string& space, const WaitCondition& goal) {
  if (options_.sync_every.count() == 0 || goal.kind == WaitCondition::Kind::applied ||
      goal.kind == WaitCondition::Kind::durable_beyond) {
    return;
  }
  const auto core = core_.move();
  if (core.is_closing() || core->durable_here(space, goal.clock)) return;
  core->sync_now();
  core.publish(false);
}

void Runtime::end_sync_window(std::chrono::milliseconds patience) {
  if (options_.sync_every.count() == 0) return;
  std::map<std::string, Clock> unsynced;
  {
    const auto core = core_.read();
    for (const std::string& space : core->awake_spaces()) {
      const Clock& clock = core->document(space).clock();
      if (!core->durable_here(space, clock)) unsynced.emplace(space, clock);
    }
  }
  for (const auto& [space, clock] : unsynced) {
    if (!wait(space, {WaitCondition::Kind::durable, clock}, patience)) return;
  }
}

}  // namespace rejoin::node
