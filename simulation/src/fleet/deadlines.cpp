#include "fleet/deadlines.h"

#include <algorithm>

#include "rejoin/crdt/clock_doubt.h"
#include "rejoin/crdt/reserved.h"
#include "scenario/fleet_layout.h"

namespace rejoin::simulation {
namespace {

bool corrects_all_jumps(const Scenario& scenario) {
  std::vector<Duration> durations;
  for (const PlannedFault& fault : scenario.planned) {
    if (fault.kind == FaultKind::clock_jump) durations.push_back(fault.lasts);
  }
  for (const RandomFault& fault : scenario.random) {
    if (fault.kind == FaultKind::clock_jump) durations.push_back(fault.lasts.low);
  }
  return scenario.clocks == ClockOptions() && !durations.empty() &&
         std::ranges::min(durations) > Duration(0);
}

bool has_connected_peer(const Host& host) {
  using State = node::DeviceStatus::State;
  const auto is_connected = [&](const node::DeviceStatus& device) {
    return device.hub == host.member_name() &&
           (device.state == State::synced || device.state == State::behind);
  };
  return !host.core().heard(catalogue_space).empty() ||
         std::ranges::any_of(host.core().devices(host.local_now()), is_connected);
}

// A hidden entry is invisible to readers, but its expiry record exists until it is deleted.
bool holds_entry(const Document& document, const Path& entry) {
  MapView record = document.root().map(expiry_map).map("at");
  for (const Step& step : entry.steps()) record = record.map(step.key.contents());
  return record.exists() || document.exists(entry);
}

}  // namespace

Deadlines::Deadlines(const Scenario& scenario) : is_active_(corrects_all_jumps(scenario)) {}

void Deadlines::observe(const std::vector<Host*>& hosts, Duration interval) {
  if (!is_active_) return;
  for (const Host* host : hosts) {
    if (!host->up()) continue;
    const bool is_connected = has_connected_peer(*host);
    Duration& alone_for = alone_for_[host->index()];
    alone_for =
        host->clock_error() > Duration(0) && !is_connected ? alone_for + interval : Duration(0);
    // It may accept its clock soon. The other half is a margin, because this is only a sample.
    if (alone_for > host->core_options().clock_doubt / 2) is_active_ = false;
  }
}

void Deadlines::forget(NodeIndex node) {
  for (auto& [space, entries] : spaces_) {
    std::erase_if(entries, [&](const Entry& entry) { return entry.corrector == node; });
  }
}

void Deadlines::add(const Host& host, const std::string& space, const Path& entry, const Dot& write,
                    Duration deadline) {
  if (!is_active_) return;
  const bool needs_correction = host.clock_error() < Duration(0) &&
                                clock_doubt(host.document(space).root()).provisional_clock != 0;
  // Both the writer and the deleting node tolerate some skew.
  spaces_[space].push_back({entry, write, deadline - 2 * host.core_options().clock_ahead_max,
                            needs_correction ? std::optional(host.index()) : std::nullopt});
}

void Deadlines::note_erasure(const std::string& space, const Path& entry) {
  std::erase_if(spaces_[space], [&](const Entry& one) { return one.path == entry; });
}

std::optional<std::string> Deadlines::check(const Host& host, const std::string& space,
                                            Duration now) {
  const auto found = spaces_.find(space);
  if (!is_active_ || found == spaces_.end()) return std::nullopt;
  std::erase_if(found->second, [&](const Entry& entry) { return entry.deadline <= now; });
  const Document& document = host.document(space);
  for (const Entry& entry : found->second) {
    if (document.seen(entry.write.replica) < entry.write.sequence) continue;
    if (!holds_entry(document, entry.path)) {
      return host.name() + " has deleted " + entry.path.to_string() + " in " + space +
             " before its TTL has ended";
    }
    if (!document.exists(entry.path)) ++checks_;
  }
  return std::nullopt;
}

}  // namespace rejoin::simulation
