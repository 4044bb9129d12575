#include "scenario/read_faults.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "scenario/checks.h"
#include "scenario/deployment_checks.h"
#include "scenario/read_deployment.h"
#include "wording/amounts.h"

namespace rejoin::simulation {
namespace {

std::vector<std::string> fault_names() {
  std::vector<std::string> names;
  for (int i = 0; i < fault_kinds; ++i) {
    names.emplace_back(to_string(static_cast<FaultKind>(i)));
  }
  return names;
}

std::vector<PlannedFault> staggered(TomlTable& table, PlannedFault fault,
                                    const Scenario& scenario) {
  Duration apart{0};
  table.read("stagger", apart);
  if (!table.has("stagger")) return {fault};
  std::vector<PlannedFault> all;
  for (const std::string& node : std::exchange(fault.nodes, {})) {
    if (is_of_two(fault.kind) || apart < Duration(0) || fault.at >= scenario.duration ||
        fault.at + fault.lasts > scenario.duration) {
      table.problem("stagger",
                    "fault.stagger: requires a single-node fault kind, and the last fault must end "
                    "within the scenario's duration");
      break;
    }
    fault.nodes = {node};
    all.push_back(fault);
    fault.at += apart;
  }
  return all;
}

// Up to the last time that it ends by `until`.
void add_repetitions(TomlTable& table, PlannedFault fault, Scenario& scenario) {
  constexpr int times_max = 10'000;
  Duration every{0}, until = scenario.duration;
  table.read("every", every);
  table.read("until", until);
  if (!table.has("every")) {
    if (table.has("until")) table.problem("until", "fault.until: requires fault.every");
    return;
  }
  if (every <= std::max(fault.lasts, Duration(0))) {
    return table.problem("every", "fault.every: must be longer than fault.lasts");
  }
  until = std::min(until, scenario.duration);
  if ((until - fault.at) / every > times_max) {
    return table.problem("every", "fault.every: a fault can repeat at most 10000 times");
  }
  for (fault.at += every; fault.at < until && fault.at + fault.lasts <= until; fault.at += every) {
    scenario.planned.push_back(fault);
  }
}

}  // namespace

void read_planned(TomlTable table, Scenario& scenario) {
  PlannedFault fault;
  int kind = -1;
  table.read_choice("kind", fault_names(), kind);
  if (kind < 0) table.problem("fault.kind: is required");
  fault.kind = static_cast<FaultKind>(std::max(kind, 0));
  if (!table.has("at")) table.problem("fault.at: is required (the start time of the fault)");
  table.read("at", fault.at);
  table.read("nodes", fault.nodes);
  fault.nodes = with_groups_spelled_out(scenario, fault.nodes);
  if (fault.kind == FaultKind::clock_jump) table.read("jump", fault.jump);
  if (!is_momentary(fault.kind) || (fault.kind == FaultKind::clock_jump && table.has("lasts"))) {
    if (!table.has("lasts")) table.problem("fault.lasts: is required (the duration of the fault)");
    table.read("lasts", fault.lasts);
  }
  if (fault.at < Duration(0) || fault.at >= scenario.duration) {
    table.problem("at", "fault.at: must be between 0s and the scenario's duration");
  }
  if (fault.lasts < Duration(0)) table.problem("lasts", "fault.lasts: must not be negative");
  if (fault.at + fault.lasts > scenario.duration && !scenario.seed) {
    table.problem("lasts",
                  "fault.lasts: the scenario ends " + duration_text(scenario.duration - fault.at) +
                      " after this fault starts; shorten the fault or increase the duration");
  }
  for (const auto& name : fault.nodes) {
    if (std::find(scenario.nodes.begin(), scenario.nodes.end(), name) == scenario.nodes.end()) {
      table.problem("nodes", "fault.nodes: " + no_node(name));
    }
  }
  if (fault.nodes.empty()) {
    table.problem("nodes", "fault.nodes: is required (the affected nodes)");
  } else if (is_of_two(fault.kind) &&
             (fault.nodes.size() != 2 || fault.nodes[0] == fault.nodes[1])) {
    table.problem("nodes",
                  "fault.nodes: a " + std::string(to_string(fault.kind)) +
                      " fault requires two nodes" +
                      (fault.kind == FaultKind::one_way ? ": sender and receiver"
                       : fault.kind == FaultKind::disk_copy
                           ? ": the node whose disk is replaced and the node whose disk is copied"
                           : ""));
  } else if (fault.kind == FaultKind::partition && !table.has("stagger") &&
             fault.nodes.size() >= scenario.nodes.size()) {
    table.problem("nodes", "fault.nodes: list one side of the partition, not all nodes");
  }
  for (const PlannedFault& one : staggered(table, fault, scenario)) {
    scenario.planned.push_back(one);
    add_repetitions(table, one, scenario);
  }
  table.finish();
}

RandomFault read_random(TomlTable table, const Scenario& scenario) {
  RandomFault fault;
  int kind = -1;
  table.read_choice("kind", fault_names(), kind);
  if (kind < 0) table.problem("random_fault.kind: is required");
  fault.kind = static_cast<FaultKind>(std::max(kind, 0));
  if (!table.has("every")) {
    table.problem("random_fault.every: is required (the mean time between faults)");
  }
  table.read("every", fault.every);
  if (table.has("every") && fault.every.low < std::chrono::milliseconds(1)) {
    table.problem("every", "random_fault.every: must be at least 1ms");
  }
  if (fault.kind == FaultKind::clock_jump) table.read("jump", fault.jump);
  if (!is_momentary(fault.kind) || (fault.kind == FaultKind::clock_jump && table.has("lasts"))) {
    if (!table.has("lasts"))
      table.problem("random_fault.lasts: is required (the duration of the fault)");
    table.read("lasts", fault.lasts);
    if (fault.lasts.low < Duration(0)) {
      table.problem("lasts", "random_fault.lasts: must not be negative");
    }
  }
  const bool needs_two = fault.kind == FaultKind::partition || is_of_two(fault.kind);
  if (needs_two && scenario.nodes.size() < 2) {
    table.problem("kind", "random_fault.kind: this kind requires at least two nodes");
  }
  table.finish();
  return fault;
}

}  // namespace rejoin::simulation
