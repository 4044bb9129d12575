// Reconfiguration from the hubs: devices know only the first hub, learn the others, and in the end
// move to them. Meanwhile the hubs reload their rules.
#include <algorithm>
#include <ranges>
#include <utility>

#include "fleet/fleet.h"

namespace rejoin::simulation {

namespace {
constexpr int rule_reloads_per_run = 6;
}  // namespace

// The rules alternate between two sets that allow the same of the fleet's spaces.
void Fleet::reload_rules_later() {
  world_.after(random_.exponential(world_.scenario().duration / rule_reloads_per_run), [this] {
    if (world_.healing()) return;
    reload_rules_later();
    Host& hub = host(layout_.hubs()[random_.below(layout_.hubs().size())]);
    if (!world_.reachable(hub.index())) return;
    std::vector<node::DeviceRule> rules = hub.core_options().devices;
    if (hub.core().options().devices == rules) rules.front().read.emplace_back("promotions");
    hub.operate([&](node::Core& core) {
      const Status set = core.set_rules(rules, core.options().carried, hub.local_now());
      if (!set) world_.fail(Promise::invariants, set.error().to_string());
    });
    world_.count("rules reloaded", 1);
  });
}

// Until the move, every hub accepts the keys of all, whatever it has lost of the member list.
void Fleet::check_known_hubs() {
  for (const NodeIndex shop : layout_.shops()) {
    if (!host(shop).up() || has_moved_) continue;
    node::KnownHubs known = host(shop).core().known_hubs();
    for (const auto& [name, hub] : known_hubs_[shop]) {
      if (known.contains(name)) continue;
      return world_.fail(Promise::invariants, host(shop).name() + " has forgotten " + name);
    }
    known_hubs_[shop] = std::move(known);
  }
}

// The first hub becomes unreachable for devices, and the others stop accepting its key.
void Fleet::move_from_first_hub() {
  has_moved_ = true;
  world_.moment("the fleet moves from its first hub");
  world_.count("fleets moved", 1);
  const NodeIndex first = layout_.hubs().front();
  for (const NodeIndex hub : layout_.hubs() | std::views::drop(1)) {
    host(hub).withdraw_key(host(first).name());
  }
  cut_first_hub(true);
  healing_.restart_deadline();
}

void Fleet::cut_first_hub(bool is_cut) {
  if (std::exchange(is_first_hub_cut_, is_cut) == is_cut) return;
  Network& network = world_.network();
  const NodeIndex first = layout_.hubs().front();
  for (const NodeIndex shop : layout_.shops()) {
    is_cut ? network.block(shop, first) : network.unblock(shop, first);
    is_cut ? network.block(first, shop) : network.unblock(first, shop);
  }
}

std::string Fleet::settle_move() {
  for (const NodeIndex shop : layout_.shops()) {
    const node::KnownHubs known = host(shop).core().known_hubs();
    for (const NodeIndex hub : layout_.hubs()) {
      const bool is_withdrawn = has_moved_ && hub == layout_.hubs().front();
      if (known.contains(host(hub).name()) != is_withdrawn) continue;
      return host(shop).name() + (is_withdrawn ? " still uses " : " has not learned of ") +
             host(hub).name();
    }
  }
  if (has_moved_) {
    cut_first_hub(false);
    return {};
  }
  move_from_first_hub();
  return "the fleet is moving";
}

}  // namespace rejoin::simulation
