#include "engine/runtime.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/handover_counters.h"
#include "engine/monitoring/log.h"
#include "engine/node_stopped.h"
#include "engine/shown_spaces.h"
#include "rejoin/crdt/defaults.h"

namespace rejoin::node {
namespace {

// For how long after the start a write waits for the replica id to be confirmed.
constexpr std::chrono::milliseconds own_id_wait{500};
// After such a wait in vain for a space that has woken, writes do not wait for this long.
constexpr std::chrono::seconds own_id_wait_pause{30};
constexpr const char* answer_note = "answers requests for rights";

const SpacePattern* first_match(const std::vector<SpacePattern>& patterns,
                                const std::string& space) {
  const auto found = std::ranges::find_if(
      patterns, [&](const SpacePattern& one) { return matches(one.pattern, space); });
  return found == patterns.end() || is_system_space(space) ? nullptr : &*found;
}

}  // namespace

Error space_not_open(const Core& core, const std::string& space) {
  if (Status available = core.check_available(space); !available) return available.error();
  return make_error(ErrorCode::not_found, "no space \"" + space + "\" is open here");
}

// ---- Callers ----

Status Runtime::open_space(const std::string& name, SpaceOptions options) {
  if (options.history && options.history->is_kept()) REJOIN_TRY(require_real("history"));
  if (options.durable && options_.directory.empty() && !is_driven()) {
    return make_error(ErrorCode::invalid_argument,
                      "a durable space requires a store; set the node's directory", name);
  }
  const SpacePin awake = core_.wake_ahead(name);
  const auto core = core_.move();
  if (core.is_closing()) return node_stopped();
  if (Status available = core->check_available(name); !available) return available;
  REJOIN_TRY(core.wake(name));
  const std::optional<SpaceOptions> known = core->space_options(name);
  if (!known && !options.history && options.durable && !is_driven()) {
    const SpacePattern* carried = first_match(core->options().carried, name);
    if (carried != nullptr && carried->history.is_kept()) options.history = carried->history;
  }
  const bool is_kept = known && known->history.value_or(HistoryPolicy::none()).is_kept();
  if (options.history && options.history->is_kept() && options.durable) {
    std::optional<Clock> before;
    if (!is_kept) before = known ? core->document(name).clock_with_retired() : Clock();
    if (auto kept = histories_.keep(name, *options.history, before); !kept) return kept;
  }
  const bool is_elsewhere = has_started_ && !known && core->spaces_elsewhere().contains(name);
  if (auto opened = core->open_space(name, options, time_now()); !opened) return opened;
  if (is_driven()) {
    core->track_changes(name, true);
    driver_->opened(name, options.durable);
  }
  if (has_started_) {
    if (!known) fills_.opened(name, is_elsewhere);
    histories_.look_again(*core, name);
    core.publish(true);
  }
  return {};
}

// Reachable members confirm this node's escrow rights within a few round trips of a restart. A
// write before that could not use them.
void Runtime::wait_for_own_id(const std::string& space) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
      started_at_ + own_id_wait - steady_now());
  if (left.count() <= 0) {
    just_started_ = false;
    return;
  }
  (void)wait_for_rights(space, left);
}

// A space that was dormant at the start gets its rights confirmed only now.
Result<SpacePin> Runtime::wake_to_write(const std::string& space) {
  REJOIN_TRY_ASSIGN(SpacePin awake, core_.pin(space));
  const auto now = steady_now();
  if (awake && now >= rights_wait_from_.load() && !wait_for_rights(space, own_id_wait))
    rights_wait_from_ = now + own_id_wait_pause;
  return awake;
}

Result<SpacePin> Runtime::publish_changes(const std::string& space) {
  const auto core = core_.move(space);
  REJOIN_TRY(core.wake(space));
  if (!core.is_closing()) core.publish(false);
  return core->pin(space);
}

Result<SpacePin> Runtime::follow_attachments(const std::string& space) {
  REJOIN_TRY(attachments_.check_space(space));
  const auto core = core_.move(space);
  REJOIN_TRY(core.wake(space));
  attachments_.follow(*core, space);
  return core->pin(space);
}

Result<Committed> Runtime::write_defaults(const std::string& space,
                                          const std::function<Status(Transaction&)>& write) {
  const auto event = defaults_event(write);
  if (!event) return event.error();
  if (!*event) return transact(space, "", "", [](Transaction&) { return Status(); });
  const auto core = core_.move(space);
  if (core.is_closing()) return node_stopped();
  REJOIN_TRY(core.wake(space));
  if (core->is_awake(space) && core->document(space).seen((*event)->writer()) == 0) {
    if (auto room = memory_.check_room(*core); !room) return room.error();
  }
  auto committed = core->take_up(space, *event, time_now());
  if (!committed || !committed->event) return committed;
  if (is_driven()) driver_->took_up_defaults(**event);
  core.publish(true);
  return committed;
}

Status Runtime::answer_requests(const std::string& space, const AnswerRule& rule) {
  const auto core = core_.move();
  if (!core->has_space(space)) return space_not_open(*core, space);
  REJOIN_TRY(core.wake(space));
  if (auto added = answers_.add(space, rule); !added) return added;
  core.publish(false);
  return {};
}

std::optional<bool> Runtime::wait_until(const std::string& space, const Waits::Test& test,
                                        std::chrono::steady_clock::time_point deadline) {
  std::mutex mutex;
  Condition ended;
  std::optional<bool> outcome;
  {
    const Waits::Guard waiting{waits_, space, add_wait(space, test, [&](bool holds) {
                                 std::unique_lock lock(mutex);
                                 outcome = holds;
                                 lock.unlock();
                                 ended.notify_one();
                               })};
    std::unique_lock lock(mutex);
    ended.wait_until(lock, deadline, [&] { return outcome.has_value(); });
  }
  if (outcome) return outcome;
  // It has not been tested if the space was in use all the time.
  const auto core = core_.read(space);
  return core->is_awake(space) && test(*core) ? std::optional(true) : std::nullopt;
}

Status Runtime::wait_or_explain(const std::string& space, const Waits::Test& test,
                                std::chrono::milliseconds timeout,
                                const std::function<std::string()>& explain) {
  const auto deadline = steady_now() + std::min(timeout, longest_wait);
  const std::optional<bool> holds = wait_until(space, test, deadline);
  if (!holds) {
    return make_error(ErrorCode::timeout,
                      "after " + std::to_string(timeout.count()) + " ms: " + explain(), space);
  }
  if (*holds) return {};
  REJOIN_TRY_ASSIGN(const auto core, core_.read_awake(space));
  if (!core->has_space(space)) return space_not_open(*core, space);
  return make_error(ErrorCode::closed, "the node stopped before the outcome was known", space);
}

Status Runtime::wait_for_rights(const std::string& space, std::chrono::milliseconds timeout) {
  return wait_or_explain(
      space, [&](const Core& core) { return core.keeps_replica_id(space); }, timeout,
      [&] { return why_rights_wait(core_.ask(&Core::status, space, time_now())); });
}

Status Runtime::wait(const std::string& space, const WaitCondition& condition,
                     std::chrono::milliseconds timeout) {
  if (timeout.count() > 0) end_sync_window_for(space, condition);
  return wait_or_explain(
      space, [&](const Core& core) { return holds(core, space, condition); }, timeout,
      [&] { return how_far(*core_.read(space), space, condition, time_now(), disk_.error()); });
}

Status Runtime::check(const std::string& space, const WaitCondition& condition) {
  const auto core = core_.move(space);
  REJOIN_TRY(core.wake(space));
  if (holds(*core, space, condition)) return {};
  if (core.is_closing()) return node_stopped(space);
  if (!core->has_space(space)) return space_not_open(*core, space);
  return make_error(ErrorCode::timeout, how_far(*core, space, condition, time_now(), disk_.error()),
                    space);
}

// ---- After every move of the core ----

void Runtime::publish(const SharedCore::Mover& core, SharedCore::Outputs expected) {
  using Outputs = SharedCore::Outputs;
  if (is_driven()) return driver_->published();
  note_dormancy(core, core->take_suspended(), core->take_woken());
  note_notices(core, core->take_notices());
  note_removed(core, core->take_removed());
  while (answer_requests(core)) {
    note_notices(core, core->take_notices());  // an answer is a commit like others
    core->sync_now();                          // for which somebody waits
    expected = Outputs::anything;
  }
  if (!options_.directory.empty()) {
    if (core.is_closing()) core->sync_now();
    fills_.save(*core);
    // Null while one is being written.
    if (BatchDraft draft = core->take_draft(); draft.batch) {
      if (draft.checkpoints.empty()) memory_.note_batch(*core, *draft.batch);
      deleting_ = draft.batch->dropped;
      disk_.write(std::move(draft));
    }
  }
  loads_.add(core->take_loads());
  if (expected == Outputs::anything) {
    network_.wake();
  } else if (expected == Outputs::messages) {
    network_.queue_sends(*core);
  } else {
    network_.wake_by(core->next_deadline());
  }
}

void Runtime::note_notices(const SharedCore::Mover& core, const std::vector<Notice>& notices) {
  const std::uint64_t now = time_now().wall_millis;
  for (const Notice& notice : notices) {
    member_changes_.note(*core, notice, now);
    fills_.note(*core, notice);
    switch (notice.kind) {
      case Notice::Kind::changed:
        watches_.changed(notice.space, notice.paths);
        if (has_started_) attachments_.changed(*core, notice.space, notice.paths);
        look_for_erasures(core, notice.space);
        tell_observer(core, notice.space, notice.paths);
        [[fallthrough]];
      case Notice::Kind::progress:
        answers_.changed(notice.space);
        if (core->is_awake(notice.space)) {
          add_carried_answers(*core, notice.space);
          sharing_.changed(*core, notice.space);
          log_load_failure(notice.space, catch_load_error([&] {
                             add_handover_rules(core->document(notice.space), notice.space,
                                                handovers_);
                           }));
        }
        waits_.check(*core, notice.space);
        continue;
      case Notice::Kind::storage_failed:
        // The disk thread reports failed writes, once.
        if (!notice.space.empty() || !notice.peer.empty()) {
          log_load_failure(notice.space, make_error(ErrorCode::io, notice.detail));
        }
        continue;
      case Notice::Kind::peer_up:
        histories_.peer_connected(*core, notice.peer);
        // Devices are in the hubs' registry instead.
        if (permissions_of(core->options().devices, notice.peer)) break;
        contacts_.known().up(notice.peer, now);
        attachments_.peer_connected();
        break;
      case Notice::Kind::peer_down:
        contacts_.known().down(notice.peer, now);
        break;
      case Notice::Kind::member_suspected:
        contacts_.known().missed(notice.peer, now);
        break;
      case Notice::Kind::space_opened:
        histories_.opened(*core, notice.space);
        break;
      default:
        break;
    }
    log_.write(log_entry(notice));
  }
}

// Tracking stays on when the observer no longer needs it, until the next watch of the space ends.
void Runtime::tell_observer(const SharedCore::Mover& core, const std::string& space,
                            const std::vector<Path>& paths) {
  if (!observer_ || !has_started_ || !core->is_awake(space)) return;
  log_load_failure(space, catch_load_error([&] {
                     if (!observer_->changed(*core, space, paths)) {
                       observed_.erase(space);
                     } else if (observed_.insert(space).second) {
                       core->track_changes(space, true);
                     }
                   }));
}

void Runtime::log_load_failure(const std::string& space, const Status& loaded) {
  if (loaded) return;
  log_.write(
      {log_error, "load_failed", "cannot load stored data: " + loaded.error().message, space});
}

// They apply to one round, so a space costs no memory while nothing changes in it.
void Runtime::add_carried_answers(const Core& core, const std::string& space) {
  const SpacePattern* carried = first_match(core.options().carried, space);
  if (carried == nullptr) return;
  for (const AnswerRule& rule : carried->answers) {
    if (!answers_.has(space, rule.counter)) (void)handovers_.add(space, rule);
  }
}

// True when something was written.
bool Runtime::answer_requests(const SharedCore::Mover& core) {
  if (core.is_closing()) return false;
  bool any = false;
  const auto commit = [&](const std::string& space,
                          const std::function<Status(Transaction&)>& write) {
    return core->transact(space, "", answer_note, write, time_now());
  };
  std::vector<RightsAnswers::Answer> answers = answers_.run(*core, commit);
  RightsAnswers of_this_round = std::exchange(handovers_, {});
  std::ranges::move(of_this_round.run(*core, commit), std::back_inserter(answers));
  const auto has_rule = [&](const std::string& space, const Path& counter) {
    return answers_.has(space, counter) || of_this_round.has(space, counter);
  };
  std::ranges::move(sharing_.run(*core, std::cref(has_rule), std::cref(commit)),
                    std::back_inserter(answers));
  for (const RightsAnswers::Answer& answer : answers) {
    const std::string where = answer.counter.to_string() + " in " + answer.space;
    if (answer.committed) {
      if (answer.given > 0) {
        log_.write({log_debug, "rights_given",
                    "transferred " + std::to_string(answer.given) + " rights of " + where,
                    answer.space});
      }
      if (is_driven()) driver_->committed(answer.space, answer.committed->event);
      any = true;
    } else {
      log_.write({log_warn, "rights_wait",
                  "requests for rights of " + where +
                      " are pending: " + answer.committed.error().to_string(),
                  answer.space});
    }
  }
  return any;
}

// ---- Questions ----

SpaceStatus Runtime::status(const std::string& space) const {
  const auto core = core_.read(space);
  return contacts_.status(*core, space, time_now());
}

Result<std::vector<SpaceStatus>> Runtime::status_after(const std::string& after,
                                                       std::size_t count) const {
  const auto core = core_.read();
  REJOIN_TRY_ASSIGN(const auto names, shown_spaces_after(*core, after, count));
  return contacts_.status(*core, names, time_now());
}

std::vector<SpaceStatus> Runtime::awake_status() const {
  const auto core = core_.read();
  std::vector<std::string> names = shown_awake_spaces(*core);
  if (names.empty()) names = shown_spaces_after(*core, "", 1).value_or(names);
  return contacts_.status(*core, names, time_now());
}

LinkTroubles Runtime::link_troubles() const {
  const auto core = core_.read();
  return contacts_.troubles(*core);
}

LagAges::Ages Runtime::lag_ages(const std::vector<SpaceStatus>& spaces) {
  return lag_ages_.look(spaces, time_now().monotonic);
}

std::vector<AffinityCandidate> Runtime::nodes_for(std::string_view session,
                                                  const std::optional<std::string>& region) {
  const std::string own = options_.overlay ? options_.overlay->region : "";
  // A session is not handed to a neighbour that died while its link was idle.
  for (std::string asked;;) {
    auto ranked =
        rank_by_affinity(session, core_.ask(&Core::affinity_candidates), region.value_or(own));
    if (ranked.empty() || ranked.front().name == asked) return ranked;
    asked = ranked.front().name;
    network_.make_sure_of(asked);
  }
}

}  // namespace rejoin::node
