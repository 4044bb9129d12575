#include "engine/histories.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <set>
#include <utility>
#include <variant>

#include "base/may_exist.h"
#include "engine/monitoring/log.h"
#include "history/keep.h"

namespace rejoin::node {
namespace {

Error with_advice(Error damage) {
  damage.message +=
      ". Restore a backup, or move history.db* elsewhere: the node then starts with its current "
      "state and fetches the history from other members";
  return damage;
}

using Micros = history::Upkeep::Micros;

HistoryPolicy policy_of(const Core& core, const std::string& space) {
  const std::optional<SpaceOptions> options = core.space_options(space);
  return options && options->history ? *options->history : HistoryPolicy::none();
}

bool keeps_history(const Core& core, const std::string& space) {
  return policy_of(core, space).is_kept();
}

// Leaves are often offline, so no hole waits for them.
history::Backfill::Unasked unasked_members(const Core& core, const std::string& space,
                                           const HistorySources& sources) {
  using Unasked = history::Backfill::Unasked;
  std::set<std::string> settled(sources.members.begin(), sources.members.end());
  settled.insert(core.options().name);
  bool is_isolated = true;
  std::vector<MemberStatus> members = core.members();
  for (const PeerStatus& peer : core.status(space, time_now()).peers) {
    if (!peer.carries) settled.insert(peer.name);
    if (peer.alive) is_isolated = false;
    // A device has no member list, and a new node does not know all members yet.
    if (std::ranges::count(members, peer.name, &MemberStatus::name) == 0) {
      members.push_back({.name = peer.name, .endpoint = {}, .region = {}});
    }
  }
  Unasked unasked = Unasked::none;
  for (const MemberStatus& member : members) {
    if (member.leaf || settled.contains(member.name)) continue;
    if (member.is_watched && (is_isolated || member.life != transport::Life::alive)) {
      return Unasked::unreachable;
    }
    unasked = Unasked::reachable;
  }
  return unasked;
}

// A window ages by the trusted time, which can lag behind the wall clock.
void wake_for_window(Core& core, const std::string& space, history::Archive::WindowDue due) {
  if (!core.is_awake(space)) return;
  if (due.needs_whole_checkpoint && keeps_history(core, space)) due.move = HybridTime();
  if (!due.move) return;
  const Now now = time_now();
  const std::uint64_t millis = due.move->millis();
  core.wake_by(space, now.wall_millis + (millis - std::min(millis, core.trusted_millis(now))));
}

}  // namespace

Histories::Histories(const NodeOptions& options, SharedCore& core, LogQueue& log)
    : options_(options), core_(core), log_(log) {}

// ---- The archive ----

std::shared_ptr<history::Archive> Histories::archive() const {
  const std::lock_guard guard(mutex_);
  return archive_;
}

// `make`: also when there is none yet.
Status Histories::open(bool make, bool in_doubt) {
  const std::lock_guard guard(mutex_);
  if (archive_) return {};
  if (!make && !may_exist(history::archive_path(options_.directory))) return {};
  history::ArchiveOptions archived;
  archived.directory = options_.directory;
  archived.in_doubt = in_doubt;
  if (options_.sync_every.count() > 0) archived.stored_bytes_min = 512u << 10;
  if (options_.memory_max > 0) {
    archived.cache_bytes = std::min<std::size_t>(archived.cache_bytes, options_.memory_max / 64);
  }
  auto archive = history::Archive::open(archived);
  if (!archive) return archive.error();
  archive_ = std::move(*archive);
  return {};
}

Status Histories::take_up(std::vector<StoredSpace>& stored, bool in_doubt) {
  recovery_ = Recovery{in_doubt};
  REJOIN_TRY(defer_damage(open(false, in_doubt)));
  for (StoredSpace& space : stored) REJOIN_TRY(resume(space));
  return {};
}

Status Histories::resume(StoredSpace& space) {
  const std::shared_ptr<history::Archive> held = archive();
  if (!held) return {};
  const auto begin = [&]() -> Status {
    REJOIN_TRY_ASSIGN(const bool has_history, held->load(space.name));
    if (!has_history) return {};
    REJOIN_TRY(history::begin(*held, space));
    space.history = held->policy(space.name);
    if (recovery_) recovery_->resumed.push_back(space.name);
    return {};
  };
  const Status begun = begin();
  if (!begun) held->unload(space.name);
  return defer_damage(begun);
}

// During recovery, the remaining spaces are loaded without their history.
Status Histories::defer_damage(Status outcome) {
  if (outcome || outcome.error().code != ErrorCode::corrupt) return outcome;
  if (!recovery_) return with_advice(outcome.error());
  recovery_->damage = outcome.error();
  close();
  return {};
}

Status Histories::finish_recovery(Core& core) {
  const Recovery recovery = std::exchange(recovery_, std::nullopt).value_or(Recovery());
  if (!recovery.damage) return {};
  if (!recovery.in_doubt) return with_advice(*recovery.damage);
  // Files of different times, as a copy of a running node's directory may have them.
  auto moved = history::set_aside_archive(options_.directory,
                                          static_cast<std::uint64_t>(std::time(nullptr)));
  if (!moved) return moved.error();
  for (const std::string& space : recovery.resumed) {
    REJOIN_TRY(core.open_space(space, SpaceOptions{true, HistoryPolicy::none()}, time_now()));
  }
  log_.write({log_error, "history_set_aside",
              "the history files are inconsistent (" + recovery.damage->to_string() +
                  "); moved to " + *moved +
                  "; the state is intact, and the history will be fetched from other members"});
  return {};
}

Status Histories::keep(const std::string& space, const HistoryPolicy& policy,
                       const std::optional<Clock>& before) {
  if (before || is_deferred(space)) {
    REJOIN_TRY(open(true));
    REJOIN_TRY(history::begin(*archive(), space, before.value_or(Clock())));
  }
  REJOIN_TRY(archive()->set_policy(space, policy));
  const std::lock_guard guard(mutex_);
  deferred_.erase(space);
  return {};
}

bool Histories::is_deferred(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  return deferred_.contains(space);
}

// No batch of the space has been written yet, so the archive will get all of its writes.
Status Histories::begin(const Core& core, const std::string& space) {
  const HistoryPolicy policy = policy_of(core, space);
  if (!policy.is_kept()) return {};
  REJOIN_TRY(keep(space, policy, Clock()));
  look_again(core, space);
  return {};
}

void Histories::opened(const Core& core, const std::string& space) {
  const Status begun = begin(core, space);
  if (begun) return;
  const std::lock_guard guard(mutex_);
  if (deferred_.empty()) {
    log_.write({log_error, "history_refused",
                "cannot begin the history of " + space + ": " + begun.error().to_string() +
                    "; retrying with each write to the store",
                space});
  }
  deferred_.insert(space);
}

Status Histories::begin_deferred() {
  const auto first = [this]() -> std::optional<std::string> {
    const std::lock_guard guard(mutex_);
    return deferred_.empty() ? std::nullopt : std::optional(*deferred_.begin());
  };
  while (const std::optional<std::string> space = first()) {
    const auto core = core_.move();
    if (!is_deferred(*space)) continue;  // a client has opened it meanwhile
    REJOIN_TRY(begin(*core, *space));
    const std::lock_guard guard(mutex_);
    deferred_.erase(*space);
  }
  return {};
}

void Histories::end_waits() {
  if (const auto held = archive()) held->end_waits();
}

void Histories::close() {
  const std::lock_guard guard(mutex_);
  archive_.reset();
}

// ---- Its upkeep ----

history::Upkeep::Node Histories::node() {
  history::Upkeep::Node node;
  node.sources = [this](const std::string& space) {
    const auto core = core_.read();
    return keeps_history(*core, space) ? core->history_sources(space) : HistorySources();
  };
  node.unasked = [this](const std::string& space, const HistorySources& sources) {
    return unasked_members(*core_.read(), space, sources);
  };
  node.member_away_after = options_.member_away_after;
  node.send = [this](HistoryMessage message) {
    const auto core = core_.move();
    const std::string space = std::visit([](const auto& body) { return body.space; }, message.body);
    core->send_history(std::move(message));
    core.publish(true);
    return core->pin(space);
  };
  node.set_deadline = [this](const std::string& space, std::optional<Micros> pause) {
    const auto due = archive()->window_due(space);
    const auto core = core_.move();
    wake_for_window(*core, space, due);
    if (!pause || !keeps_history(*core, space)) return;
    const auto millis = std::chrono::ceil<std::chrono::milliseconds>(*pause).count();
    core->wake_by(space, time_now().wall_millis + static_cast<std::uint64_t>(millis));
  };
  node.dormant_after = options_.dormant_after;
  node.trusted_millis = [this] { return core_.ask(&Core::trusted_millis, time_now()); };
  node.checkpoint = [this](const std::string& space, bool whole) {
    const auto core = core_.move();
    if (!keeps_history(*core, space)) return;
    core->checkpoint(space, whole);
    core.publish(false);
  };
  node.log = [this](const LogEntry& entry) { log_.write(entry); };
  return node;
}

// A drop may be waiting for these events, so they are asked for again.
Result<std::vector<MissingWrites>> Histories::missing_events(const std::string& space) {
  const std::shared_ptr<history::Archive> held = archive();
  if (!held) return make_error(ErrorCode::busy, "the history is not open", space);
  ask_again(space);
  return held->sync_and_list_missing(space);
}

void Histories::start(Core& core) {
  core.use_history([this](const std::string& space) { return missing_events(space); });
  {
    const std::lock_guard guard(mutex_);
    wants_upkeep_ = true;
    if (archive_) upkeep_ = std::make_unique<history::Upkeep>(*archive_, node());
  }
  for (const std::string& space : core.awake_spaces()) look_again(core, space);
}

void Histories::look_again(const Core& core, const std::string& space) { look(core, space, false); }

void Histories::woken(const Core& core, const std::string& space) { look(core, space, true); }

// As after a wake, one round of questions is enough.
void Histories::peer_connected(const Core& core, const std::string& peer) {
  for (const std::string& space : core.spaces_written_by(peer)) look(core, space, true);
}

void Histories::look(const Core& core, const std::string& space, bool has_woken) {
  const std::shared_ptr<history::Archive> held = archive();
  if (!held || !core.is_awake(space)) return;
  const bool has_work = held->needs_upkeep(space).value_or(true);  // the upkeep logs the error
  const std::lock_guard guard(mutex_);
  if (!wants_upkeep_) return;
  if (!upkeep_) upkeep_ = std::make_unique<history::Upkeep>(*held, node());
  if (has_work) upkeep_->look_again(space, core.pin(space), has_woken);
}

void Histories::release(const Core& core, const std::string& space) {
  const std::shared_ptr<history::Archive> held = archive();
  if (!held || core.is_awake(space)) return;
  held->unload(space);
  const std::lock_guard guard(mutex_);
  if (upkeep_) upkeep_->forget(space);
}

// A checkpoint is often the last step before a space becomes dormant, and a pin would postpone
// that. So its window only gets a deadline.
void Histories::note_written(const PersistBatch& batch) {
  const std::shared_ptr<history::Archive> held = archive();
  std::set<std::string> with_gaps;
  for (const auto* records : {&batch.superseded, &batch.log}) {
    for (const LogRecord& record : *records) {
      if (record.archived && record.kind == RecordKind::delta) with_gaps.insert(record.space);
    }
  }
  std::vector<std::pair<std::string, history::Archive::WindowDue>> windows;
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    const auto due = held->window_due(checkpoint.space);
    if (due.move || due.needs_whole_checkpoint) windows.emplace_back(checkpoint.space, due);
  }
  if (with_gaps.empty() && windows.empty() && batch.dropped.empty()) return;
  const auto core = core_.move();
  for (const std::string& space : batch.dropped) release(*core, space);
  for (const std::string& space : with_gaps) look_again(*core, space);
  for (const auto& [space, due] : windows) wake_for_window(*core, space, due);
}

void Histories::ask_again(const std::string& space) {
  const std::lock_guard guard(mutex_);
  if (upkeep_) upkeep_->look_again(space, nullptr, false);
}

void Histories::receive(Core& core, std::vector<HistoryMessage> messages) {
  if (messages.empty()) return;
  {
    const std::lock_guard guard(mutex_);
    if (upkeep_) return upkeep_->receive(std::move(messages));
  }
  for (HistoryMessage& message : messages) {
    const auto* want = std::get_if<transport::WantHistory>(&message.body);
    if (want) core.send_history({message.peer, transport::History{want->space, {}}});
  }
}

void Histories::end_upkeep() {
  std::unique_ptr<history::Upkeep> ended;  // its thread ends without the lock
  const std::lock_guard guard(mutex_);
  wants_upkeep_ = false;
  ended.swap(upkeep_);
}

}  // namespace rejoin::node
