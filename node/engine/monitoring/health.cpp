#include "engine/monitoring/health.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>

#include "engine/device/unset_clock.h"
#include "engine/monitoring/monitored_spaces.h"
#include "engine/runtime.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::seconds answer_wait{2};
constexpr std::chrono::seconds callback_time_max{2};
constexpr std::size_t names_max = 5;
// Who belongs here and is refused tries again within ten seconds.
constexpr std::chrono::seconds refusal_counts_for{20};

std::string seconds_text(std::chrono::microseconds time) {
  return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(time).count()) + " s";
}

std::string listed(const std::set<std::string>& names) {
  std::string text;
  std::size_t count = 0;
  for (const std::string& name : names) {
    if (++count > names_max) return text + " and others";
    text += (text.empty() ? "" : ", ") + name;
  }
  return text;
}

void find_peer_flaws(Runtime& runtime, const std::vector<SpaceStatus>& spaces,
                     std::vector<std::string>& out) {
  const LagAges::Ages ages = runtime.lag_ages(spaces);
  std::set<std::string> silent;
  bool any_alive = false;
  std::size_t unacknowledged = 0;
  for (const SpaceStatus& space : spaces) {
    auto least = std::chrono::microseconds::max();  // that a peer which is heard is behind
    for (const PeerStatus& peer : space.peers) {
      if (!peer.alive) {
        silent.insert(peer.trouble.empty() ? peer.name : peer.name + " (" + peer.trouble + ')');
        continue;
      }
      any_alive = true;
      if (space.durable && !peer.carries) continue;  // see find_unreplicated_spaces()
      const auto age = ages.find({space.name, peer.name});
      least = std::min(least, age == ages.end() ? std::chrono::microseconds{0} : age->second);
    }
    const auto patience = runtime.options().acknowledge_within + runtime.options().sync_every;
    if (least != std::chrono::microseconds::max() && least > patience &&
        ++unacknowledged <= names_max) {
      out.push_back("no reachable peer has acknowledged all writes of space " + space.name +
                    " for " + seconds_text(least));
    }
  }
  if (unacknowledged > names_max) {
    out.push_back("no reachable peer has acknowledged all writes of other spaces: " +
                  std::to_string(unacknowledged - names_max) + " more");
  }
  if (!any_alive && !silent.empty()) out.push_back("no peer is reachable: " + listed(silent));
}

// Releases the node's lock between the parts of the catalog.
void find_unreplicated_spaces(Runtime& runtime, std::vector<std::string>& out) {
  std::set<std::string> names;
  for (std::size_t i = 0; i < transport::SpaceRange::parts && names.size() <= names_max; ++i) {
    const auto found =
        runtime.core().ask(&Core::unreplicated_spaces, transport::SpaceRange().part(i),
                           runtime.options().acknowledge_within, time_now());
    if (!found) {
      out.push_back("cannot read the list of dormant spaces: " + found.error().to_string());
      break;
    }
    names.insert(found->begin(), found->end());
  }
  if (names.empty()) return;
  out.push_back("no other reachable member has a copy of these durable spaces: " + listed(names) +
                "; add them to [[spaces]] or [[carry]] on another node");
}

void find_key_flaws(Runtime& runtime, std::vector<std::string>& out) {
  const LinkTroubles troubles = runtime.link_troubles();
  if (!troubles.keys.check.empty()) {
    out.push_back("cannot verify keys; rejecting all incoming connections: " + troubles.keys.check);
  }
  for (const auto& [peer, trouble] : troubles.keys.peers) {
    if (troubles.missing.contains(peer)) {
      out.emplace_back("no connection to ").append(peer).append(": ").append(trouble);
    }
  }
  const std::string missing =
      troubles.missing.empty() ? "" : "; unreachable: " + listed(troubles.missing);
  const auto long_ago = std::chrono::steady_clock::now() - refusal_counts_for;
  for (const auto& [reason, refusal] : troubles.keys.refused) {
    // A revoked device keeps trying, and must not make a hub unhealthy.
    const bool may_pass = refusal.may_pass || !runtime.options().devices.empty();
    if (refusal.last < long_ago || (may_pass && missing.empty())) continue;
    out.emplace_back("refused a connection: ").append(reason).append(missing);
  }
}

void find_slow_callbacks(Runtime& runtime, std::vector<std::string>& out) {
  std::set<std::string> slow;
  for (const CallbackThreads::Running& call : runtime.callbacks().running()) {
    if (call.time > callback_time_max) slow.insert(describe(call.label));
  }
  if (slow.empty()) return;
  out.push_back("callbacks have been running for more than " + seconds_text(callback_time_max) +
                ", and delay later ones: " + listed(slow));
}

void find_troubled_devices(Runtime& runtime, std::vector<std::string>& out) {
  const Now now = time_now();
  const auto patience = static_cast<std::uint64_t>(runtime.options().acknowledge_within.count());
  std::set<std::string> lagging, troubled;
  for (const DeviceStatus& device : runtime.core().ask(&Core::devices, now)) {
    const bool is_lasting = now.wall_millis - device.since_millis > patience;
    if (device.state != DeviceStatus::State::behind) continue;
    if (device.lag > 0 && is_lasting) {
      lagging.insert(device.name);
    } else if (is_lasting || !device.problems.empty()) {
      troubled.insert(device.name + " (" + device.reason + ')');
    }
  }
  const std::string advice = "; see `rejoin devices list --state behind`";
  if (!lagging.empty()) {
    out.push_back("connected devices have not taken this hub's data for " +
                  seconds_text(runtime.options().acknowledge_within) + ": " + listed(lagging) +
                  advice);
  }
  if (!troubled.empty())
    out.push_back("connected devices are not in sync: " + listed(troubled) + advice);
}

void find_held_writes(Runtime& runtime, std::vector<std::string>& out) {
  std::set<std::string> spaces;
  for (const auto& [space, count] : runtime.core().ask(&Core::held_counts))
    spaces.insert(space + " (" + std::to_string(count) + ')');
  if (spaces.empty()) return;
  out.push_back("writes could not be merged, and are held in " + listed(spaces) +
                "; see `rejoin held list`");
}

}  // namespace

LagAges::Ages LagAges::look(const std::vector<SpaceStatus>& spaces, std::chrono::microseconds now) {
  std::lock_guard guard(mutex_);
  std::map<std::pair<std::string, std::string>, Behind> still;
  Ages ages;
  for (const SpaceStatus& space : spaces) {
    for (const PeerStatus& peer : space.peers) {
      if (peer.lag == 0) continue;
      const std::pair key{space.name, peer.name};
      const auto known = behind_.find(key);
      const bool caught_up = known == behind_.end() || peer.applied.includes(known->second.lacked);
      Behind behind = caught_up ? Behind{space.clock, now} : std::move(known->second);
      ages[key] = now - behind.since;
      still.emplace(key, std::move(behind));
    }
  }
  behind_.swap(still);
  return ages;
}

std::vector<std::string> stalls_of(Runtime& runtime) {
  std::vector<std::string> out;
  if (!runtime.network().responds(answer_wait)) {
    out.push_back("the network thread has not responded for " + seconds_text(answer_wait));
  }
  const StorageStatus storage = runtime.disk().status();
  if (!storage.error.empty()) {
    out.push_back("writes to the store are failing, so new commits are in memory only: " +
                  storage.error);
  } else if (storage.unwritten > runtime.options().acknowledge_within) {
    out.push_back("a write to the store has been pending for " + seconds_text(storage.unwritten));
  }
  const std::set<std::string> locked =
      runtime.core().spaces().held_before(std::chrono::steady_clock::now() - answer_wait);
  if (!locked.empty()) {
    out.push_back("spaces have been locked for more than " + seconds_text(answer_wait) +
                  " by a read or a transaction: " + listed(locked));
  }
  return out;
}

std::vector<std::string> flaws_of(Runtime& runtime) {
  return flaws_of(runtime, monitored_spaces(runtime));
}

std::vector<std::string> flaws_of(Runtime& runtime, const std::vector<SpaceStatus>& spaces) {
  std::vector<std::string> out = stalls_of(runtime);
  if (!runtime.set_aside_store().empty()) {
    out.push_back("the store was damaged and was quarantined at " + runtime.set_aside_store());
  }
  find_slow_callbacks(runtime, out);
  find_peer_flaws(runtime, spaces, out);
  find_unreplicated_spaces(runtime, out);
  std::ranges::move(runtime.core().ask(&Core::peer_problems, time_now()), std::back_inserter(out));
  find_key_flaws(runtime, out);
  std::ranges::move(runtime.listener_report().get().problems, std::back_inserter(out));
  if (const auto core = runtime.core().read(); !runtime.network().discovery().problem().empty()) {
    out.push_back("discovery finds no node: " + runtime.network().discovery().problem());
  }
  if (const auto backups = runtime.backups() ? runtime.backups()->status() : std::nullopt;
      backups && !backups->problem.empty()) {
    out.push_back(backups->problem);
  }
  if (std::string full = runtime.memory().flaw(*runtime.core().read()); !full.empty()) {
    out.push_back(std::move(full));
  }
  if (const Now now = time_now(); is_clock_unset(now)) {
    out.push_back(unset_clock_text(now));
    return out;
  }
  for (const ClockFlaw& clock : runtime.core().ask(&Core::wrong_clocks, time_now())) {
    if (clock.node != runtime.options().name) continue;
    out.push_back(clock.what);
    return out;
  }
  const auto doubted = runtime.core().ask(&Core::doubted_clock, time_now());
  if (doubted && doubted->is_certain) out.push_back(doubted->what);
  return out;
}

std::vector<std::string> remarks_of(Runtime& runtime) {
  std::vector<std::string> out;
  for (const ClockFlaw& clock : runtime.core().ask(&Core::wrong_clocks, time_now())) {
    if (clock.node != runtime.options().name) out.push_back(clock.what);
  }
  const auto doubted = runtime.core().ask(&Core::doubted_clock, time_now());
  if (doubted && !doubted->is_certain) out.push_back(doubted->what);
  std::ranges::move(runtime.core().ask(&Core::repaired_clocks, time_now()),
                    std::back_inserter(out));
  find_troubled_devices(runtime, out);
  find_held_writes(runtime, out);
  std::ranges::move(runtime.core().ask(&Core::remarks), std::back_inserter(out));
  std::ranges::move(runtime.listener_report().get().remarks, std::back_inserter(out));
  if (const auto spaces = runtime.fills().filling(*runtime.core().read()); !spaces.empty()) {
    out.push_back("HTTP and Redis requests are refused until a peer has filled these spaces: " +
                  listed({spaces.begin(), spaces.end()}));
  }
  return out;
}

}  // namespace rejoin::node
