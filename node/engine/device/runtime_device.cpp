// What a node does for want of memory, of a clock, or of a disk that bears a sync for each write.
#include "engine/device/unset_clock.h"
#include "engine/runtime.h"

namespace rejoin::node {

Status Runtime::check_readiness(const SharedCore::Mover& core, const std::string& space) {
  if (readiness_.accepts_writes(*core, network_.discovery(), time_now())) return {};
  return make_error(ErrorCode::busy,
                    "this node was away for longer than forget_after_ms, and accepts writes "
                    "once it has caught up; retry, or use another node",
                    space);
}

Result<Committed> Runtime::commit_for_caller(const SharedCore::Mover& core,
                                             const std::string& space, const std::string& author,
                                             const std::string& note, const Write& write) {
  REJOIN_TRY(check_readiness(core, space));
  const Now now = time_now();
  const HeldResource lock(&core_);
  const CacheLookups::Lookup lookup(cache_lookups_, core->cache());
  const Status room = memory_.check_room(*core);
  const bool is_durable = core->space_options(space).value_or(SpaceOptions()).durable;
  const Document* document = core->is_awake(space) ? &core->document(space) : nullptr;
  return commit_checked({space, document, is_durable, room, now}, author, note, write,
                        [&](const std::string& by, const std::string& why, const Write& change) {
                          return core->transact(space, by, why, change, now);
                        });
}

Result<Committed> Runtime::commit_checked(const Conditions& conditions, const std::string& author,
                                          const std::string& note, const Write& write,
                                          const Commit& commit) {
  const Status& room = conditions.room;
  const bool has_time = !is_clock_unset(conditions.now);
  const auto checked = [&](Transaction& transaction) -> Status {
    REJOIN_TRY(write(transaction));
    // The caller repeats the transaction, even if `write` has ignored the error.
    if (NoDiskWaits::has_refused()) return not_cached();
    if (!room && !only_removes(transaction)) return room;
    if (!room && transaction.size() > 0) memory_.note_removal(conditions.space);
    return has_time ? Status() : check_expiries(transaction, conditions.now);
  };
  if (is_driven()) driver_->begin_access();
  Result<Committed> committed = commit(author, note, std::cref(checked));
  if (is_driven()) {
    if (committed && committed->event) {
      driver_->committed(conditions.space, committed->event);
    } else if (conditions.document != nullptr) {
      driver_->only_read(conditions.space, *conditions.document, Status(committed));
    }
    return committed;
  }
  if (!committed || !committed->event || !conditions.is_durable) return committed;
  const NoDiskWaits::Suspension may_wait;  // the commit cannot be repeated
  attachments::renew_references(*committed->event,
                                [&](const Write& renew) { (void)commit("", "", renew); });
  return committed;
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
  const auto core = core_.move(space);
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
