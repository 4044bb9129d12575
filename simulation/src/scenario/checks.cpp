#include "scenario/checks.h"

#include <algorithm>
#include <set>

#include "network/places.h"
#include "network/topology.h"
#include "rejoin/node/node.h"
#include "rejoin/node/text_file.h"
#include "rejoin/simulation/link_trace.h"
#include "scenario/deployment_checks.h"
#include "scenario/knobs.h"
#include "scenario/read_fleet.h"
#include "wire/message.h"

namespace rejoin::simulation {

namespace {

// Returns why the configurations do not fit the scenario, or an empty string.
std::string why_no_configs(const Scenario& scenario) {
  if (scenario.configs.empty()) return "";
  const auto has_reaches = [](const Group& group) { return !group.reaches.empty(); };
  if (!scenario.deployment) return "config: requires a deployment";
  if (std::ranges::any_of(scenario.deployment->groups, has_reaches) || scenario.leaf_nodes > 0 ||
      scenario.turnover) {
    return "config: defines the links, so it cannot be combined with group.reaches, leaf_nodes or "
           "turnover";
  }
  for (const std::string& name : scenario.nodes) {
    if (!scenario.configs.contains(name)) return "config: there is no file for \"" + name + '"';
  }
  for (const auto& [name, config] : scenario.configs) {
    if (std::ranges::count(scenario.nodes, name) == 0) return "config: " + no_node(name);
    if (!config.content) return "config." + name + ": the file is named but has not been loaded";
    // Shrinking removes nodes, but cannot change the files.
    if (scenario.seed) continue;
    for (const auto& [peer, endpoint] : config.content->peers) {
      if (std::ranges::count(scenario.nodes, peer) > 0) continue;
      return "config." + name + ": peers: " + no_node(peer);
    }
  }
  return "";
}

}  // namespace

std::string no_node(const std::string& name) {
  return "there is no node \"" + name + "\"" + node::accents_hint(name);
}

std::string why_no_core(const Scenario& scenario, const LivenessOptions& liveness) {
  if (liveness.core.empty()) {
    return scenario.nodes.size() < 3
               ? "at least three nodes are required for a majority that excludes some nodes"
               : "";
  }
  if (scenario.topology == Topology::random) {
    return "a random topology has no fixed links; expected \"majority\"";
  }
  const std::set<std::string> core(liveness.core.begin(), liveness.core.end());
  if (core.size() >= scenario.nodes.size()) return "must exclude at least one node";
  const auto neighbours = neighbours_of(scenario, Random(0));
  const auto index = [&](const std::string& name) {
    return static_cast<NodeIndex>(std::find(scenario.nodes.begin(), scenario.nodes.end(), name) -
                                  scenario.nodes.begin());
  };
  std::set<std::string> reached{*core.begin()};
  std::vector<std::string> next{*core.begin()};
  while (!next.empty()) {
    const NodeIndex node = index(next.back());
    next.pop_back();
    if (node == scenario.nodes.size()) continue;
    for (const NodeIndex neighbour : neighbours[node]) {
      const std::string& name = scenario.nodes[neighbour];
      if (core.contains(name) && reached.insert(name).second) next.push_back(name);
    }
  }
  for (const auto& name : core) {
    if (reached.contains(name)) continue;
    return "\"" + *core.begin() + "\" and \"" + name +
           "\" are connected only through nodes outside the core";
  }
  return "";
}

std::string why_no_link(const Scenario& scenario, const LinkOptions& link) {
  const std::string both = '"' + link.nodes[0] + "\" and \"" + link.nodes[1] + '"';
  for (const LinkOptions& earlier : scenario.network.links) {
    if (std::ranges::is_permutation(earlier.nodes, link.nodes)) {
      return "a link between " + both + " is already defined";
    }
  }
  const std::set<NodeIndex> ends = nodes_called(scenario, link.nodes);
  const bool may_be_any = scenario.topology == Topology::random ||
                          scenario.topology == Topology::overlay ||
                          (scenario.topology == Topology::mesh && !has_stated_links(scenario));
  if (may_be_any || ends.size() != 2 ||
      std::ranges::count(neighbours_of(scenario, Random(0))[*ends.begin()], *ends.rbegin()) > 0) {
    return "";
  }
  return both +
         " are not connected in this topology; [[link]] only modifies an existing link, and "
         "group.reaches creates one";
}

std::string why_no_change(const Scenario& scenario, const std::vector<MemberChange>& changes) {
  std::set<std::string> changing;
  for (const auto& change : changes) {
    if (!changing.insert(change.node).second) return "\"" + change.node + "\" is listed twice";
    if (change.at.low < Duration(0) || change.at.high >= scenario.duration) {
      return "at: must be between 0s and the scenario's duration";
    }
    if (std::find(scenario.nodes.begin(), scenario.nodes.end(), change.node) ==
        scenario.nodes.end()) {
      return "node: " + no_node(change.node);
    }
  }
  if (changing.size() >= scenario.nodes.size())
    return "at least one node must be a member for the whole run";
  const bool can_change =
      scenario.topology == Topology::mesh || scenario.topology == Topology::overlay;
  if (!changes.empty() && !can_change) {
    return "expected the topology \"mesh\" or \"overlay\"";
  }
  return "";
}

namespace {

std::string why_no_turnover(const Scenario& scenario, const Turnover& turnover) {
  if (scenario.topology != Topology::overlay && scenario.topology != Topology::star) {
    return "expected the topology \"overlay\" or \"star\"";
  }
  if (scenario.nodes.size() <= seeds_of(scenario)) {
    return "expected more nodes than the " + std::to_string(seeds_of(scenario)) + " permanent ones";
  }
  if (turnover.every.low <= Duration(0)) return "every: must exceed 0s";
  if (turnover.vacant.low < Duration(0)) return "vacant: must not be negative";
  if (scenario.liveness || !scenario.joins.empty() || !scenario.leaves.empty()) {
    return "cannot be combined with liveness, join or leave";
  }
  return "";
}

}  // namespace

Status Scenario::validate() const {
  const auto wrong = [&](const std::string& what) {
    return make_error(ErrorCode::invalid_argument, what, source.empty() ? name : source);
  };
  if (nodes.empty() || nodes.size() > nodes_max) {
    return wrong("nodes: expected 1 to " + std::to_string(nodes_max) + " nodes");
  }
  if (degree < 2) return wrong("degree: expected at least 2");
  std::set<std::string> names;
  for (const auto& node : nodes) {
    if (node.empty() || node.size() > transport::name_bytes_max) {
      return wrong("nodes: a name must have 1 to 255 bytes");
    }
    if (!names.insert(node).second) return wrong("nodes: duplicate name \"" + node + "\"");
  }
  if (const std::string why = why_no_configs(*this); !why.empty()) return wrong(why);
  for (const auto& fault : planned) {
    for (const auto& node : fault.nodes) {
      if (!names.contains(node)) return wrong("fault.nodes: " + no_node(node));
    }
    if (fault.kind == FaultKind::clone && std::set(fault.nodes.begin(), fault.nodes.end()).size() <
                                              std::max<std::size_t>(2, fault.nodes.size())) {
      return wrong("fault.nodes: a clone fault requires the original and at least one other node");
    }
    if (is_of_two(fault.kind) && fault.nodes.size() != 2) {
      return wrong("fault.nodes: a " + std::string(to_string(fault.kind)) +
                   " fault requires two nodes");
    }
  }
  for (const auto& node : evicted) {
    if (!names.contains(node)) return wrong("evicted: " + no_node(node));
  }
  for (const auto& node : carriers) {
    if (!names.contains(node)) return wrong("carriers: " + no_node(node));
  }
  if (carriers.size() >= nodes.size())
    return wrong("carriers: at least one node must not be a carrier");
  if (const std::string why = why_no_change(*this, joins); !why.empty()) {
    return wrong("join: " + why);
  }
  if (const std::string why = why_no_change(*this, leaves); !why.empty()) {
    return wrong("leave: " + why);
  }
  for (const auto& join : joins) {
    if (std::ranges::find(leaves, join.node, &MemberChange::node) != leaves.end()) {
      return wrong("leave: \"" + join.node + "\" also joins; a node cannot do both");
    }
  }
  if (const std::string why = turnover ? why_no_turnover(*this, *turnover) : ""; !why.empty()) {
    return wrong("turnover: " + why);
  }
  if (const std::string why = why_no_fleet(*this); !why.empty()) {
    return wrong("fleet: " + why);
  }
  // Their checks need every node to the end, and a fleet runs only its own.
  if ((workload.attachments || workload.removable_spaces > 0) &&
      (!leaves.empty() || turnover || fleet)) {
    return wrong(
        std::string(workload.attachments ? "workload.attachments" : "workload.removable_spaces") +
        ": cannot be combined with leave, turnover or fleet");
  }
  if (leaf_nodes > 0 &&
      (topology != Topology::overlay || leaf_nodes + seeds_of(*this) > nodes.size())) {
    return wrong("leaf_nodes: requires an overlay with at least three non-leaf nodes");
  }
  if (!evicted.empty() && !list_members) return wrong("evicted: requires list_members = true");
  if (liveness && !leaves.empty()) return wrong("liveness: cannot be combined with leave");
  if (liveness) {
    for (const auto& node : liveness->core) {
      if (!names.contains(node)) return wrong("liveness.core: " + no_node(node));
    }
    if (const std::string why = why_no_core(*this, *liveness); !why.empty()) {
      return wrong("liveness.core: " + why);
    }
    if (liveness->others.empty()) return wrong("liveness.others: expected at least one state");
  }
  for (const auto& link : network.links) {
    if (link.nodes.size() != 2 || link.nodes[0] == link.nodes[1]) {
      return wrong("link.nodes: expected two different nodes");
    }
    for (const auto& node : link.nodes) {
      if (!names.contains(node)) return wrong("link.nodes: " + no_node(node));
    }
    if ((!link.up.file.empty() && !link.up.content) ||
        (!link.down.file.empty() && !link.down.content)) {
      return wrong("link: the recording is named but has not been loaded");
    }
  }
  for (const auto& [node, region] : network.region) {
    if (!names.contains(node)) return wrong("network.region: " + no_node(node));
    if (!network.regions.content || !network.regions.content->knows(region)) {
      return wrong("network.region: network.regions does not contain \"" + region + "\"");
    }
  }
  for (const auto& knob : buggify) {
    if (!known_core_knobs().contains(knob)) return wrong("buggify: unknown option " + knob);
  }
  for (const auto& [knob, range] : core) {
    if (!known_core_knobs().contains(knob)) return wrong("core." + knob + ": unknown option");
  }
  if (const std::string why = deployment ? why_no_deployment(*this) : ""; !why.empty()) {
    return wrong(why);
  }
  return {};
}

}  // namespace rejoin::simulation
