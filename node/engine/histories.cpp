#include "engine/histories.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <utility>
#include <variant>

#include "base/may_exist.h"
#include "engine/monitoring/log.h"
#include "history/keep.h"

namespace rejoin::node {
namespace {

bool keeps_history(const Core& core, const std::string& space) {
  const std::optional<SpaceOptions> options = core.space_options(space);
  return options && options->history->is_kept();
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
  Status outcome = open(false, in_doubt);
  for (StoredSpace& space : stored) {
    if (outcome) outcome = resume(space);
  }
  if (outcome || outcome.error().code != ErrorCode::corrupt) return outcome;
  close();
  Error damage = outcome.error();
  if (!in_doubt) {
    damage.message +=
        ". Restore a backup, or move history.db* elsewhere: the node then starts with its current "
        "state and fetches the history from other members";
    return damage;
  }
  // Files of different times, as a copy of a running node's directory may have them.
  auto moved = history::set_aside_archive(options_.directory,
                                          static_cast<std::uint64_t>(std::time(nullptr)));
  if (!moved) return moved.error();
  for (StoredSpace& space : stored) space.history = false;
  log_.write({log_error, "history_set_aside",
              "the history files are inconsistent (" + damage.to_string() + "); moved to " +
                  *moved +
                  "; the state is intact, and the history will be fetched from other members"});
  return {};
}

Status Histories::resume(StoredSpace& space) {
  const std::shared_ptr<history::Archive> held = archive();
  if (!held || !held->has_space(space.name)) return {};
  space.history = held->policy(space.name);
  return history::begin(*held, space);
}

Status Histories::keep(const std::string& space, const HistoryPolicy& policy,
                       const std::optional<Clock>& before) {
  if (before) {
    if (auto opened = open(true); !opened) return opened;
    if (auto begun = history::begin(*archive(), space, *before); !begun) return begun;
  }
  return archive()->set_policy(space, policy);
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
  node.peers = [this](const std::string& space) {
    const auto core = core_.read();
    return keeps_history(*core, space) ? core->heard(space) : std::vector<std::string>();
  };
  node.send = [this](HistoryMessage message) {
    const auto core = core_.move();
    core->send_history(std::move(message));
    core.publish(true);
  };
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

void Histories::look_again() {
  const std::lock_guard guard(mutex_);
  if (!archive_) return;
  if (upkeep_) return upkeep_->look_again();
  upkeep_ = std::make_unique<history::Upkeep>(*archive_, node());
}

void Histories::ask_again() {
  const std::lock_guard guard(mutex_);
  if (upkeep_) upkeep_->look_again();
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
  ended.swap(upkeep_);
}

}  // namespace rejoin::node
