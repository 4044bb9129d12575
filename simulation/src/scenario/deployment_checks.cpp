#include "scenario/deployment_checks.h"

#include <algorithm>

#include "network/places.h"
#include "network/topology.h"
#include "rejoin/node/text_file.h"

namespace rejoin::simulation {
namespace {

std::optional<KeyFlaw> unknown_name(const char* key, const Names& names, const Scenario& scenario) {
  for (const std::string& name : names) {
    if (!nodes_called(scenario, {name}).empty()) continue;
    return KeyFlaw{key, "there is no node or group \"" + name + '"' + node::accents_hint(name)};
  }
  return std::nullopt;
}

// Two of them that do not reach each other without other nodes; empty when there are none.
std::string two_apart(const Scenario& scenario, const Neighbours& all, std::set<NodeIndex> nodes) {
  const NodeIndex first = *nodes.begin();
  for (std::vector<NodeIndex> next{first}; !next.empty();) {
    const NodeIndex node = next.back();
    next.pop_back();
    if (nodes.erase(node) > 0) next.insert(next.end(), all[node].begin(), all[node].end());
  }
  if (nodes.empty()) return "";
  return '"' + scenario.nodes[first] + "\" and \"" + scenario.nodes[*nodes.begin()] + '"';
}

std::string why_not_connected(const Scenario& scenario) {
  if (has_stated_links(scenario) && (scenario.topology != Topology::mesh ||
                                     !scenario.joins.empty() || !scenario.leaves.empty())) {
    return std::string(scenario.configs.empty() ? "group.reaches" : "config") +
           ": defines the links, so it cannot be combined with topology, join or leave";
  }
  const Neighbours all = neighbours_of(scenario, Random(0));
  if (auto two = two_apart(scenario, all, nodes_called_or_all(scenario, {})); !two.empty()) {
    const std::string key = scenario.configs.empty() ? "group.reaches" : "config";
    return key + ": there is no route between " + two;
  }
  for (const Agents& agents : scenario.deployment->agents) {
    if (agents.kept_at.empty()) continue;
    if (scenario.topology == Topology::overlay || scenario.topology == Topology::random) {
      return "agents.kept_at: requires a topology with fixed links";
    }
    const std::set<NodeIndex> keepers = nodes_called(scenario, agents.kept_at);
    for (const NodeIndex node : nodes_called(scenario, agents.at)) {
      std::set<NodeIndex> those = keepers;
      those.insert(node);
      if (auto two = two_apart(scenario, all, those); !two.empty()) {
        return "agents.kept_at: also list the nodes on the route between " + two;
      }
    }
  }
  return "";
}

}  // namespace

std::optional<KeyFlaw> flaw_of(const Provider& provider) {
  const auto of_direction = [](const std::string& key, const Recorded<LinkTrace>& recording,
                               std::uint64_t bandwidth) -> std::optional<KeyFlaw> {
    if (recording.file.empty()) return std::nullopt;
    if (!recording.content) return KeyFlaw{key, "the recording is named but has not been loaded"};
    if (bandwidth > 0) return KeyFlaw{key, "expected a recording or a bandwidth, not both"};
    return std::nullopt;
  };
  if (provider.delay.low < Duration(0)) return KeyFlaw{"delay", "must not be negative"};
  if (auto flaw = of_direction("up", provider.up, provider.up_bandwidth)) return flaw;
  return of_direction("down", provider.down, provider.down_bandwidth);
}

std::optional<KeyFlaw> flaw_of(const Group& group, const Scenario& scenario) {
  const Deployment& deployment = *scenario.deployment;
  if (group.name.empty()) return KeyFlaw{"name", "is required"};
  if (std::ranges::count(deployment.groups, group.name, &Group::name) > 1 ||
      (std::ranges::count(scenario.nodes, group.name) > 0 && group.nodes != Names{group.name})) {
    return KeyFlaw{"name", "another group or node is already named \"" + group.name + "\""};
  }
  for (const std::string& node : group.nodes) {
    std::ptrdiff_t times = 0;
    for (const Group& any : deployment.groups) times += std::ranges::count(any.nodes, node);
    if (times > 1 || std::ranges::count(scenario.nodes, node) == 0) {
      return KeyFlaw{"nodes", '"' + node + "\" must be a node and belong to only one group"};
    }
  }
  for (const std::string& provider : group.providers) {
    if (deployment.providers.contains(provider)) continue;
    return KeyFlaw{"provider", "there is no [provider." + provider + ']'};
  }
  if (group.one_radio && group.providers.size() != 1) {
    return KeyFlaw{"one_radio", "requires exactly one provider"};
  }
  return unknown_name("reaches", group.reaches, scenario);
}

std::optional<KeyFlaw> flaw_of(const Agents& agents, const Scenario& scenario) {
  const auto is_of_a_day = [](Duration time) {
    return time >= Duration(0) && time <= std::chrono::hours(24);
  };
  if (agents.at.empty())
    return KeyFlaw{"at", "is required: list the nodes or groups that run the agents"};
  if (agents.count < 1 || agents.count > 1'000) return KeyFlaw{"count", "expected 1 to 1000"};
  if (!is_of_a_day(agents.opens)) return KeyFlaw{"opens", "expected 0h to 24h"};
  if (!is_of_a_day(agents.closes) || agents.closes == agents.opens) {
    return KeyFlaw{"closes", "expected 0h to 24h, different from opens"};
  }
  if (agents.every < std::chrono::milliseconds(1)) return KeyFlaw{"every", "must be at least 1ms"};
  if (agents.turn_bytes.high > 1'000'000) return KeyFlaw{"turn_bytes", "expected at most 1000000"};
  if (agents.turns < 1) return KeyFlaw{"turns", "expected at least 1"};
  if (agents.keep < Duration(0)) return KeyFlaw{"keep", "must not be negative"};
  if (agents.shared_keys < 1) return KeyFlaw{"shared_keys", "expected at least 1"};
  if (auto flaw = unknown_name("at", agents.at, scenario)) return flaw;
  return unknown_name("kept_at", agents.kept_at, scenario);
}

std::optional<KeyFlaw> flaw_of(const Goal& goal, const Scenario& scenario) {
  if (goal.share == Share{0}) return KeyFlaw{"share", "must exceed 0"};
  if (auto flaw = unknown_name("from", goal.from, scenario)) return flaw;
  return unknown_name("at", goal.at, scenario);
}

std::string why_no_deployment(const Scenario& scenario) {
  const Deployment& deployment = *scenario.deployment;
  if (scenario.nodes.size() > deployment_nodes_max)
    return "nodes: a deployment has at most 1000 nodes";
  if (scenario.liveness) return "liveness: not allowed in a deployment";
  std::string why;
  const auto note = [&](const std::string& table, const std::optional<KeyFlaw>& flaw) {
    if (flaw && why.empty()) why = table + '.' + flaw->key + ": " + flaw->what;
  };
  for (const auto& [name, one] : deployment.providers) note("provider." + name, flaw_of(one));
  for (const Group& group : deployment.groups) note("group", flaw_of(group, scenario));
  for (const Agents& agents : deployment.agents) note("agents", flaw_of(agents, scenario));
  for (const Goal& goal : deployment.goals) note("goal", flaw_of(goal, scenario));
  return why.empty() ? why_not_connected(scenario) : why;
}

std::vector<std::string> with_groups_spelled_out(const Scenario& scenario,
                                                 const std::vector<std::string>& names) {
  if (!scenario.deployment) return names;
  const std::vector<Group>& groups = scenario.deployment->groups;
  std::vector<std::string> nodes;
  for (const std::string& name : names) {
    const auto group = std::ranges::find(groups, name, &Group::name);
    if (group == groups.end()) {
      nodes.push_back(name);
    } else {
      nodes.insert(nodes.end(), group->nodes.begin(), group->nodes.end());
    }
  }
  return nodes;
}

}  // namespace rejoin::simulation
