#include "scenario/read_deployment.h"

#include <algorithm>

#include "rejoin/simulation/link_trace.h"
#include "rejoin/simulation/recorded_sessions.h"
#include "scenario/deployment_checks.h"
#include "scenario/read_configs.h"
#include "scenario/read_recorded.h"

namespace rejoin::simulation {
namespace {

// One, or a list.
void read_names(TomlTable& table, const std::string& key, Names& names) {
  const toml::node* found = table.node(key);
  if (found == nullptr || !found->is_string()) return table.read(key, names);
  names = {found->as_string()->get()};
}

void report(TomlTable& table, const std::optional<KeyFlaw>& flaw) {
  if (flaw) table.problem(flaw->key, table.full(flaw->key) + ": " + flaw->what);
}

Provider read_provider(TomlTable table, const Scenario& scenario) {
  Provider provider;
  read_recorded(table, "up", scenario.source, provider.up);
  read_recorded(table, "down", scenario.source, provider.down);
  table.read_bytes("up_bandwidth", provider.up_bandwidth, bandwidth_form);
  table.read_bytes("down_bandwidth", provider.down_bandwidth, bandwidth_form);
  table.read("delay", provider.delay);
  table.finish();
  report(table, flaw_of(provider));
  return provider;
}

Group read_group(TomlTable table) {
  Group group;
  table.read("name", group.name);
  table.read("nodes", group.nodes);
  std::uint64_t count = 0;
  table.read("count", count);
  if (table.has("count") && (table.has("nodes") || count < 1 || count > deployment_nodes_max)) {
    table.problem("count", "group.count: expected 1 to 1000, and cannot be combined with nodes");
    count = 0;
  }
  for (std::uint64_t i = 1; i <= count; ++i) {
    const std::string number = std::to_string(i);
    const std::string zeros(std::to_string(count).size() - number.size(), '0');
    group.nodes.emplace_back(group.name).append(zeros).append(number);
  }
  if (group.nodes.empty()) group.nodes = {group.name};
  read_names(table, "reaches", group.reaches);
  read_names(table, "provider", group.providers);
  table.read("one_radio", group.one_radio);
  table.read("metered", group.metered);
  table.finish();
  return group;
}

Agents read_agents(TomlTable table, const Scenario& scenario) {
  Agents agents;
  read_names(table, "at", agents.at);
  table.read("count", agents.count);
  table.read("opens", agents.opens);
  table.read("closes", agents.closes);
  table.read("every", agents.every);
  table.read_bytes("turn_bytes", agents.turn_bytes);
  table.read("turns", agents.turns);
  read_recorded(table, "sessions", scenario.source, agents.sessions);
  if (table.has("sessions") && (table.has("turns") || table.has("turn_bytes"))) {
    table.problem("sessions", "agents.sessions: cannot be combined with turns or turn_bytes");
  }
  table.read("keep", agents.keep);
  read_names(table, "kept_at", agents.kept_at);
  table.read("shared", agents.shared);
  table.read("shared_keys", agents.shared_keys);
  table.finish();
  report(table, flaw_of(agents, scenario));
  return agents;
}

Goal read_goal(TomlTable table, const Scenario& scenario) {
  using Kind = Goal::Kind;
  Goal goal;
  const auto is_there = [&](const char* key) { return table.has(key); };
  if (std::ranges::count_if(goal_keys, is_there) != 1) {
    table.problem("goal: expected one of visible_within, bytes_a_day, agree_within, lost_commits");
    return goal;
  }
  const auto* key = std::ranges::find_if(goal_keys, is_there);
  goal.kind = static_cast<Kind>(key - goal_keys.begin());
  if (goal.kind == Kind::bytes_a_day) {
    table.read_bytes(*key, goal.most, traffic_form);
    read_names(table, "at", goal.at);
  } else if (goal.kind == Kind::lost_commits) {
    table.read(*key, goal.most);
  } else {
    Duration time{0};
    table.read(*key, time);
    if (time <= Duration(0)) table.problem(*key, table.full(*key) + ": must exceed 0s");
    goal.most = static_cast<std::uint64_t>(time.count());
  }
  if (goal.kind == Kind::visible_within) {
    read_names(table, "from", goal.from);
    read_names(table, "at", goal.at);
    table.read("share", goal.share);
    table.read("while_connected", goal.while_connected);
  }
  table.finish();
  report(table, flaw_of(goal, scenario));
  return goal;
}

void read_groups(TomlTable& top, Scenario& scenario, TomlProblems& problems) {
  const auto tables = top.tables("group");
  std::vector<Group>& groups = scenario.deployment->groups;
  if (!tables.empty() && !top.has("nodes")) scenario.nodes.clear();
  for (const auto* table : tables) {
    groups.push_back(read_group(TomlTable(*table, "group", problems)));
    for (const std::string& node : groups.back().nodes) {
      if (std::ranges::count(scenario.nodes, node) == 0) scenario.nodes.push_back(node);
    }
  }
  for (std::size_t i = 0; i < tables.size(); ++i) {
    TomlTable table(*tables[i], "group", problems);
    report(table, flaw_of(groups[i], scenario));
  }
}

}  // namespace

void read_deployment(TomlTable& top, Scenario& scenario, TomlProblems& problems) {
  bool is_one = false;
  top.read("deployment", is_one);
  for (const char* key : {"provider", "group", "agents", "goal", "config"}) {
    is_one |= top.node(key) != nullptr;
  }
  if (!is_one) return;
  scenario = scenario.deployed();
  Deployment& deployment = *scenario.deployment;
  if (const toml::table* all = top.table("provider")) {
    TomlTable providers(*all, "provider", problems);
    for (const auto& entry : *all) {
      const std::string name(entry.first.str());
      const toml::table* table = providers.table(name);
      if (table == nullptr) continue;
      deployment.providers[name] =
          read_provider(TomlTable(*table, providers.full(name), problems), scenario);
    }
  }
  read_groups(top, scenario, problems);
  read_configs(top, scenario, problems);
  const auto has_radio = [](const Group& group) { return !group.providers.empty(); };
  if (!deployment.providers.empty() && std::ranges::none_of(deployment.groups, has_radio) &&
      !scenario.seed) {
    top.problem("provider", "provider: no node uses a provider; set one in a [[group]]");
  }
  for (const auto* table : top.tables("agents")) {
    deployment.agents.push_back(read_agents(TomlTable(*table, "agents", problems), scenario));
  }
  if (!deployment.agents.empty() && top.has("workload") && !scenario.seed) {
    top.problem("workload", "workload: cannot be combined with [[agents]]; remove one of them");
  }
  for (const auto* table : top.tables("goal")) {
    deployment.goals.push_back(read_goal(TomlTable(*table, "goal", problems), scenario));
  }
}

}  // namespace rejoin::simulation
