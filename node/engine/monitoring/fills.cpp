#include "engine/monitoring/fills.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <utility>

#include "base/encryption/keyring.h"
#include "engine/monitoring/log.h"
#include "rejoin/node/replace_file.h"

namespace rejoin::node {
namespace {

// The time that a running peer needs to connect and to list its spaces.
constexpr std::chrono::seconds first_contact_time{2};
// Requests wait for the first contact, or for the first round of discovery, and for a small fill.
constexpr std::chrono::milliseconds contact_hold_time{2500};
constexpr std::chrono::seconds fill_hold_time{1};
// From the opening of the space. It is shorter than the clients' timeouts.
constexpr std::chrono::seconds local_hold_time{10};

std::string fill_record_path(const std::string& directory) { return directory + "/filling.json"; }

std::set<std::string> read_fill_record(const std::string& directory) {
  std::set<std::string> spaces;
  if (directory.empty()) return spaces;
  std::ostringstream stored;
  stored << std::ifstream(fill_record_path(directory), std::ios::binary).rdbuf();
  const std::string text = open_small_file(directory, stored.str()).value_or("");
  for (const nlohmann::json& name : nlohmann::json::parse(text, nullptr, false)) {
    if (name.is_string()) spaces.insert(name.get<std::string>());
  }
  return spaces;
}

Status write_fill_record(const std::string& directory, const std::set<std::string>& spaces) {
  const std::string path = fill_record_path(directory);
  if (std::error_code failure; spaces.empty() && std::filesystem::remove(path, failure)) return {};
  const std::string text =
      nlohmann::json(spaces).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  REJOIN_TRY_ASSIGN(const std::string stored, seal_small_file(directory, text + '\n'));
  return replace_file(path, stored, Readers::owner);
}

bool has_no_writes(const Document& document) {
  return document.clock().empty() && document.retired().empty();
}

}  // namespace

// ---- Events ----

Fills::Fill& Fills::add(const std::string& space, bool awaits_reports) {
  const Time now = time_now().monotonic;
  return fills_.try_emplace(space, Fill{now, now + contact_hold_time, awaits_reports})
      .first->second;
}

void Fills::start(Core& core) {
  const std::set<std::string> recorded = read_fill_record(options_.directory);
  for (const std::string& space : recorded) (void)core.wake(space, time_now());
  const std::lock_guard guard(mutex_);
  started_at_ = time_now().monotonic;
  seeks_peers_ =
      !options_.peers.empty() || (options_.overlay && !options_.overlay->discover.empty());
  for (const std::string& space : core.awake_spaces()) {
    const bool is_partial = recorded.contains(space);
    if (is_system_space(space) || !(is_partial || has_no_writes(core.document(space)))) continue;
    Fill& fill = add(space, true);
    fill.was_behind = fill.is_recorded = fill.was_served_locally = is_partial;
    if (is_partial) fill.pin = core.pin(space);
  }
}

void Fills::opened(const std::string& space, bool is_elsewhere) {
  if (is_system_space(space)) return;
  const std::lock_guard guard(mutex_);
  const bool knows_peers =
      first_contact_ && time_now().monotonic - *first_contact_ >= first_contact_time;
  add(space, is_elsewhere || !knows_peers);
}

void Fills::woken(const Core& core, const std::string& space) {
  if (core.is_awake(space) && has_no_writes(core.document(space))) opened(space, false);
}

void Fills::removed(const std::string& space) {
  const std::lock_guard guard(mutex_);
  const auto fill = fills_.extract(space);
  is_record_stale_ |= completed_.erase(space) > 0 || (fill && fill.mapped().is_recorded);
}

void Fills::note(const Core& core, const Notice& notice) {
  const auto is_from_device = [&] {
    return permissions_of(core.options().devices, notice.peer).has_value();
  };
  const std::lock_guard guard(mutex_);
  if (notice.kind == Notice::Kind::space_opened) {
    if (!is_system_space(notice.space)) add(notice.space, !is_from_device());
  } else if (notice.kind == Notice::Kind::peer_up && !is_from_device()) {
    if (!first_contact_) first_contact_ = time_now().monotonic;
    for (auto& [space, fill] : fills_) fill.may_block = true;
  } else if (notice.kind == Notice::Kind::changed || notice.kind == Notice::Kind::progress) {
    const auto found = fills_.find(notice.space);
    if (found == fills_.end() || !core.is_awake(notice.space)) return;
    if (core.heard(notice.space).empty()) {
      record_if_partial(core, notice.space, found->second);
    } else {
      advance(core, notice.space);
    }
  }
}

// ---- Progress ----

bool Fills::expects_peer(const CatchUpGoals::Progress& progress, Time now) const {
  if (!seeks_peers_ || now - started_at_ >= peer_search_time_max) return false;
  if (!options_.overlay || options_.overlay->discover.empty()) {
    return progress.misses_peer && now - started_at_ < first_contact_time;
  }
  return progress.has_peer ? progress.misses_found_peer : !has_found_no_peer(discovery_);
}

Fills::Phase Fills::advance(const Core& core, const std::string& space) {
  const auto found = fills_.find(space);
  if (found == fills_.end() || !core.is_awake(space)) return Phase::serving;
  Fill& fill = found->second;
  const Now now = time_now();
  const Document& document = core.document(space);
  // A space that was written before it met a peer is filled only from a larger one. So two nodes
  // that were started apart do not both refuse requests while they merge.
  const auto peers = fill.was_behind ? CatchUpGoals::Peers::all : CatchUpGoals::Peers::larger;
  const auto progress = fill.goals.check(core, discovery_, leaves_of(core), space, peers, now);
  if (progress.is_behind && !std::exchange(fill.was_behind, true)) {
    fill.hold_until = now.monotonic + fill_hold_time;
    fill.pin = core.pin(space);
  }
  const bool awaits_report = progress.lacks_report && fill.awaits_reports &&
                             now.monotonic - fill.began < peer_search_time_max;
  const bool is_searching = awaits_report || expects_peer(progress, now.monotonic);
  const bool is_empty = has_no_writes(document);
  if (progress.has_source && !progress.is_behind && !is_searching && !is_empty) {
    if (fill.is_recorded) completed_[space] = document.clock();
    fills_.erase(found);
    return Phase::serving;
  }
  record_if_partial(core, space, fill);
  fill.may_block = progress.is_behind || progress.lacks_report || is_searching;
  if (progress.is_behind) return Phase::behind;
  if (!is_searching || !(is_empty || fill.was_behind)) return Phase::serving;
  return awaits_report ? Phase::awaiting_report : Phase::searching;
}

// ---- The record ----

// Most fills are one atomic step, so they need no record: the space is empty or complete.
void Fills::record_if_partial(const Core& core, const std::string& space, Fill& fill) {
  if (!fill.was_behind || fill.is_recorded || has_no_writes(core.document(space))) return;
  if (core.space_options(space).value_or(SpaceOptions{.durable = false}).durable) {
    fill.is_recorded = is_record_stale_ = true;
  }
}

void Fills::save(const Core& core) {
  std::unique_lock guard(mutex_);
  const auto is_durable = [&](const auto& one) { return core.durable_here(one.first, one.second); };
  is_record_stale_ |= std::erase_if(completed_, is_durable) > 0;
  if (!std::exchange(is_record_stale_, false)) return;
  std::set<std::string> spaces;
  for (const auto& [space, clock] : completed_) spaces.insert(space);
  for (const auto& [space, fill] : fills_) {
    if (fill.is_recorded) spaces.insert(space);
  }
  guard.unlock();
  if (const Status saved = write_fill_record(options_.directory, spaces); !saved) {
    log_.write({log_warn, "filling_not_kept", saved.error().to_string()});
  }
}

// ---- Questions ----

// Whether the first contact may open this space.
bool Fills::may_arrive(const std::string& space, Time now) const {
  return seeks_peers_ && now - started_at_ < first_contact_time &&
         std::ranges::any_of(options_.carried, [&](const SpacePattern& carried) {
           return matches(carried.pattern, space);
         });
}

FillState Fills::serve(Fill& fill, FillClient client) {
  fill.was_served_locally |= client == FillClient::local;
  return FillState::serving;
}

FillState Fills::state(const std::string& space, FillClient client) {
  const Time now = time_now().monotonic;
  {
    const std::lock_guard guard(mutex_);
    const auto found = fills_.find(space);
    if (found == fills_.end()) {
      if (!may_arrive(space, now)) return FillState::serving;
    } else if (Fill& fill = found->second;
               !fill.may_block || (client == FillClient::local && fill.was_served_locally)) {
      return serve(fill, client);
    }
  }
  const auto core = core_.read();
  const std::lock_guard guard(mutex_);
  if (!core->has_space(space)) {
    return may_arrive(space, now) ? FillState::waiting : FillState::serving;
  }
  const Phase phase = advance(*core, space);
  const auto found = fills_.find(space);
  if (found == fills_.end()) return FillState::serving;
  if (phase == Phase::serving) return serve(found->second, client);
  if (client == FillClient::local) {
    return now - found->second.began < local_hold_time ? FillState::waiting
                                                       : serve(found->second, client);
  }
  // A report follows within a few anti-entropy rounds, and usually shows that nothing is missing.
  const bool holds = phase == Phase::awaiting_report || now < found->second.hold_until;
  return holds ? FillState::waiting : FillState::filling;
}

std::vector<std::string> Fills::behind(const Core& core, Time began_before) {
  std::vector<std::string> spaces;
  for (const auto& [space, fill] : fills_) {
    if (fill.may_block && fill.began < began_before) spaces.push_back(space);
  }
  std::erase_if(spaces, [&](const auto& space) { return advance(core, space) != Phase::behind; });
  return spaces;
}

std::vector<std::string> Fills::filling(const Core& core) {
  const std::lock_guard guard(mutex_);
  return behind(core, Time::max());
}

bool Fills::delays_readiness(const Core& core) {
  const std::lock_guard guard(mutex_);
  return !behind(core, started_at_ + peer_search_time_max).empty();
}

}  // namespace rejoin::node
