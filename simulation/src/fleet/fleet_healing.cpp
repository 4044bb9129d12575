// What must hold in a fleet when the faults have ended.
#include <algorithm>
#include <chrono>

#include "fleet/fleet.h"
#include "hosts/growth.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/held_writes.h"

namespace rejoin::simulation {

namespace {

// Describes what a node has yet to store or collect in a space; empty if there is nothing.
std::string unfinished_work(const Host& host, const std::string& space) {
  constexpr std::chrono::hours horizon{24 * 365};  // renewed entries outlive it
  const Document& document = host.document(space);
  const WallTime now{std::chrono::milliseconds(host.local_now().wall_millis)};
  if (!host.is_durable(space, document.clock())) return "some writes are not durable";
  if (has_due_expiries(document) ||
      next_expiry(document).value_or(WallTime::max()) < now + horizon) {
    return "expired entries are not removed";
  }
  if (document.remembers_removals() || could_forget_elements(host, space)) {
    return "tombstones are not garbage-collected";
  }
  if (host.core().status(space, host.local_now()).waiting_events != 0) {
    return "events are still waiting for dependencies";
  }
  return {};
}

}  // namespace

void Fleet::heal() {
  for (const FleetLayout::Site& site : layout_.sites()) {
    if (!cut_off_.contains(site.front())) continue;
    for (const NodeIndex node : site) switch_off(node);
    cut_uplink(site, false);
  }
}

std::string Fleet::settle() {
  discard_local_held_writes();
  confirm_restores();
  std::string why_not = unsettled();
  if (!why_not.empty()) return why_not;
  if (std::exchange(have_all_returned_, true)) return options_.moves ? settle_move() : "";
  world_.moment("the absent devices return");
  for (const NodeIndex shop : layout_.shops()) switch_on(shop);
  for (const auto& [node, rogue] : rogues_) switch_off(node);
  healing_.restart_deadline();
  return "the absent devices are returning";
}

std::vector<Host*> Fleet::keepers_of(const FleetLayout::Space& space) const {
  std::vector<Host*> keepers;
  for (const NodeIndex hub : layout_.hubs()) keepers.push_back(&host(hub));
  for (const NodeIndex device : space.devices) {
    if (!is_switched_off(device) && !rogues_.contains(device)) keepers.push_back(&host(device));
  }
  return keepers;
}

std::string Fleet::unsettled() const {
  for (const FleetLayout::Space& space : layout_.spaces()) {
    if (std::string wrong = space.is_trusted ? unsettled(space) : ""; !wrong.empty()) return wrong;
  }
  for (const NodeIndex hub : layout_.hubs()) {
    if (std::string wrong = wrong_status(host(hub)); !wrong.empty()) return wrong;
  }
  for (const NodeIndex shop : layout_.shops()) {
    const bool awaits_nothing = have_all_returned_ && rogues_.empty() && host(shop).up();
    if (!awaits_nothing) continue;
    const node::Core& core = host(shop).core();
    if (core.remarks().size() > (core.counters().divergences > 0 ? 1U : 0U))
      return host(shop).name() + " says: " + core.remarks().front();
  }
  for (const NodeIndex hub : layout_.hubs()) {
    if (std::string wrong = wrong_held_count(host(hub)); !wrong.empty()) return wrong;
  }
  for (const auto& [node, rogue] : rogues_) {
    if (std::string wrong = rogue.unenforced_revocation(); !wrong.empty()) return wrong;
  }
  return {};
}

std::string Fleet::unsettled(const FleetLayout::Space& space) const {
  const std::vector<Host*> keepers = keepers_of(space);
  const Document& first = keepers.front()->document(space.name);
  for (const Host* keeper : keepers) {
    const Document& document = keeper->document(space.name);
    if (document.clock_with_retired() != first.clock_with_retired()) {
      return keeper->name() + " has " + document.clock_with_retired().to_string() + " of " +
             space.name + ", and " + keepers.front()->name() + " has " +
             first.clock_with_retired().to_string();
    }
    if (document.hash() != first.hash()) {
      return keeper->name() + " and " + keepers.front()->name() + " have different states of " +
             space.name;
    }
  }
  for (const Host* keeper : keepers) {
    if (!keeper->core().has_space(space.name)) continue;
    const std::string work = unfinished_work(*keeper, space.name);
    if (!work.empty()) return work + " at " + keeper->name() + " in " + space.name;
  }
  return {};
}

std::string Fleet::wrong_status(const Host& hub) const {
  using State = node::DeviceStatus::State;
  if (!options_.rules) return {};
  const std::vector<node::DeviceStatus> devices = hub.core().devices(hub.local_now());
  for (const NodeIndex shop : layout_.shops()) {
    // A metered device is missed only after hours.
    if (is_switched_off(shop)) continue;
    const std::string& name = host(shop).name();
    const auto status = std::ranges::lower_bound(devices, name, {}, &node::DeviceStatus::name);
    if (status == devices.end() || status->name != name) return hub.name() + " omits " + name;
    const bool shares_with_rogue = std::ranges::any_of(
        layout_.site_of(shop), [&](NodeIndex sibling) { return rogues_.contains(sibling); });
    if (status->state == State::synced || status->state == State::elsewhere ||
        (status->state == State::behind && shares_with_rogue)) {
      continue;
    }
    return hub.name() + " lists " + name + " as " +
           node::device_state_names[static_cast<std::size_t>(status->state)] + ": " +
           status->reason;
  }
  return {};
}

std::string Fleet::wrong_held_count(const Host& hub) const {
  if (!options_.rules) return {};
  std::map<std::string, std::uint64_t> counts = hub.core().held_counts();
  for (const FleetLayout::Space& space : layout_.spaces()) {
    if (!space.is_trusted || !hub.core().has_space(space.name)) continue;
    const std::size_t held = held_writes(hub.document(space.name)).size();
    if (counts[space.name] == held) continue;
    return hub.name() + " counts " + std::to_string(counts[space.name]) + " of the " +
           std::to_string(held) + " held writes in " + space.name;
  }
  return {};
}

void Fleet::finished() {
  if (deadlines_.checks() > 0) world_.count("entries hidden by a wrong clock", deadlines_.checks());
  if (status_check_.checks() > 0) world_.count("devices seen in sync", status_check_.checks());
  world_.count("hub cells at the peak", hub_cells_max_);
  world_.count("hub bytes at the peak", hub_bytes_max_);
  for (const FleetLayout::Space& space : layout_.spaces()) {
    if (!space.is_trusted) continue;
    const std::vector<Host*> keepers = keepers_of(space);
    const Document& agreed = keepers.front()->document(space.name);
    if (const std::string wrong = writes_.wrong_state(space.name, agreed); !wrong.empty()) {
      return world_.fail(Promise::state, "in " + space.name + ", " + wrong);
    }
    if (may_diverge(space.name)) checks_.forget(space.name);
    for (Host* keeper : keepers) checks_.certify(*keeper, space.name);
    consult_oracle(*keepers.front(), space.name);
    world_.result().state += agreed.hash();
  }
  if (oracle_.checks() > 0) world_.count("states checked by the oracle", oracle_.checks());
  if (writes_.erasures() > 0) world_.count("erasures", writes_.erasures());
  for (Host* host : world_.all_hosts()) {
    const auto stored = host->disk().look();
    if (!stored) continue;  // the last restart judges damage
    for (const node::StoredSpace& space : *stored) {
      if (node::is_system_space(space.name) || !layout_.is_trusted(space.name) ||
          space.document.hash() == host->document(space.name).hash()) {
        continue;
      }
      return world_.fail(Promise::durability, host->name() + "'s disk holds a different state of " +
                                                  space.name + " from the converged one");
    }
  }
}

}  // namespace rejoin::simulation
