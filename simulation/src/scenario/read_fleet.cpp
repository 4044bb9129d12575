#include "scenario/read_fleet.h"

#include <algorithm>

#include "rejoin/node/devices.h"
#include "scenario/fleet_layout.h"

namespace rejoin::simulation {

namespace {

void name_fleet_nodes(TomlTable& table, std::vector<std::string>& nodes) {
  std::uint64_t hubs = 2, sites = 3, site_size = 1, misbehaving = 0;
  table.read("hubs", hubs);
  table.read("sites", sites);
  table.read("site_size", site_size);
  table.read("misbehaving", misbehaving);
  if (site_size < 1 || site_size >= node::site_devices_max) {
    return table.problem("site_size", "fleet.site_size: expected 1 to " +
                                          std::to_string(node::site_devices_max - 1));
  }
  if (misbehaving > sites) {
    return table.problem("misbehaving", "fleet.misbehaving: expected at most one per site");
  }
  if (std::max(hubs, sites) > nodes_max || hubs + sites * site_size + misbehaving > nodes_max) {
    return table.problem(
        "sites", "fleet.sites: expected at most " + std::to_string(nodes_max) + " nodes in total");
  }
  nodes.clear();
  for (std::uint64_t hub = 1; hub <= hubs; ++hub) nodes.push_back("hub-" + std::to_string(hub));
  for (std::uint64_t site = 1; site <= sites; ++site) {
    for (std::uint64_t device = 1; device <= site_size; ++device) {
      nodes.push_back("shop-" + std::to_string(site) + '-' + std::to_string(device));
    }
    if (site <= misbehaving) nodes.push_back("rogue-" + std::to_string(site) + "-1");
  }
}

}  // namespace

void read_fleet(TomlTable& top, Scenario& scenario, TomlProblems& problems) {
  const auto* found = top.table("fleet");
  if (found == nullptr) return;
  TomlTable table(*found, "fleet", problems);
  if (!top.has("nodes")) name_fleet_nodes(table, scenario.nodes);
  scenario.topology = Topology::overlay;
  FleetOptions& fleet = scenario.fleet.emplace();
  table.read("rules", fleet.rules);
  table.read("shared_writes", fleet.shared_writes);
  table.read("only_expiring", fleet.only_expiring);
  table.read("write_every", fleet.write_every);
  table.read("ttl", fleet.ttl);
  table.read("absent", fleet.absent);
  table.read("absent_for", fleet.absent_for);
  table.read("cut_off", fleet.cut_off);
  table.read("restored", fleet.restored);
  table.read("replaced_every", fleet.replaced_every);
  table.read("hub_restored_every", fleet.hub_restored_every);
  table.read("damaged_every", fleet.damaged_every);
  table.read("budgets", fleet.budgets);
  table.read("erasures", fleet.erasures);
  table.read("moves", fleet.moves);
  table.finish();
}

std::string why_no_fleet(const Scenario& scenario) {
  if (!scenario.fleet) return {};
  const FleetOptions& fleet = *scenario.fleet;
  std::size_t hubs = 0;
  for (const std::string& name : scenario.nodes) {
    const std::optional<FleetRole> role = fleet_role(name);
    if (!role) return '"' + name + R"(" is not named like "hub-1", "shop-1-1" or "rogue-1-1")";
    if (role == FleetRole::rogue && !fleet.rules) return "a misbehaving device requires rules";
    hubs += role == FleetRole::hub ? 1 : 0;
  }
  if (hubs == 0 || hubs == scenario.nodes.size()) return "expected at least one hub and one device";
  if (fleet.moves && (hubs < 2 || !fleet.rules)) return "moves: requires rules and two hubs";
  if (std::min({fleet.write_every.low, fleet.absent_for.low, fleet.replaced_every,
                fleet.hub_restored_every, fleet.damaged_every}) < Duration(0)) {
    return "times must not be negative";
  }
  if (fleet.ttl.low < std::chrono::milliseconds(1)) return "ttl: expected at least 1ms";
  const bool has_other_members = scenario.turnover || scenario.leaf_nodes > 0 ||
                                 !scenario.joins.empty() || !scenario.leaves.empty() ||
                                 !scenario.evicted.empty() || !scenario.carriers.empty();
  if (scenario.topology != Topology::overlay || scenario.deployment || scenario.liveness ||
      has_other_members) {
    return "cannot be combined with another topology, a deployment, liveness, turnover, join, "
           "leave, leaf_nodes, evicted or carriers";
  }
  return {};
}

}  // namespace rejoin::simulation
