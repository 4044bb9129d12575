#include "rejoin/simulation/coverage.h"

#include <algorithm>
#include <utility>

#include "wire/message.h"
#include "wording/counter_names.h"

namespace rejoin::simulation {

namespace {

template <std::size_t... index>
std::vector<std::string> message_kinds(std::index_sequence<index...>) {
  return {transport::kind_name(transport::Body(std::in_place_index<index>))...};
}

// Counted by the run itself and by the built-in workload.
constexpr const char* run_states[] = {
    "acknowledged commits lost",
    "acknowledged writes lost in doubt",
    "acknowledged writes lost unnoticed",
    "attachments read",
    "attachments uploaded",
    "backups restored",
    "budgets spent",
    "checkpoints in leases",
    "clocks noticed ahead",
    "commits in leases",
    "commits refused as busy",
    "connections found silent",
    "connections refused",
    "copied disks noticed",
    "copies dropped",
    "cores that went on alone",
    "damage found while writing",
    "damaged attachments found",
    "decrements given up",
    "decrements that waited",
    "deferred inputs",
    "devices replaced",
    "devices revoked",
    "devices seen in sync",
    "duplicate names reported",
    "entries expired",
    "entries hidden by a wrong clock",
    "entries with a TTL removed",
    "erasures",
    "exclusive writes",
    "fleets moved",
    "graceful stops",
    "hub bytes at the peak",
    "hub cells at the peak",
    "hubs restored",
    "idle checks extended",
    "large values written",
    "leaves refused",
    "losses after the heal",
    "members alive after all",
    "members dead",
    "members suspected",
    "messages forged",
    "nodes discovered",
    "nodes joined",
    "nodes left cut",
    "nodes left down",
    "nodes left for good",
    "nodes left slow",
    "peers down",
    "peers up",
    "reads ahead",
    "receipts",
    "refused writes that succeeded later",
    "repairs begun",
    "replies lost",
    "requests for rights answered",
    "rules reloaded",
    "sites cut off",
    "sites switched off",
    "slow loads",
    "sorted set writes",
    "spaces deleted",
    "spaces found at peers",
    "starts refused by the disk",
    "states checked by the oracle",
    "states damaged",
    "storage failures noticed",
    "stores set aside",
    "takes from the budget",
    "tokens given up",
    "transactions undone",
    "values held on devices",
    "waits with a token",
    "wakes in the background",
    "winners displaced",
    "writes lost in crashes",
    "writes sent before a crash undid them",
};

std::string fault_state(FaultKind kind) { return "fault " + std::string(to_string(kind)); }

Coverage network_states(const RunResult& result) {
  return {{"messages lost", result.lost},
          {"messages duplicated", result.duplicated},
          {"messages damaged", result.corrupted}};
}

}  // namespace

const std::vector<std::string>& known_states() {
  static const std::vector<std::string> all = [] {
    std::vector<std::string> names(std::begin(run_states), std::end(run_states));
    for (const auto& [name, member] : counter_names) names.emplace_back(name);
    for (int i = 0; i < fault_kinds; ++i) names.push_back(fault_state(static_cast<FaultKind>(i)));
    for (const auto& [name, times] : network_states({})) names.push_back(name);
    constexpr auto kinds = std::make_index_sequence<std::variant_size_v<transport::Body>>();
    for (const auto& kind : message_kinds(kinds)) names.push_back("message " + kind);
    std::sort(names.begin(), names.end());
    return names;
  }();
  return all;
}

Coverage coverage(const RunResult& result) {
  Coverage reached;
  for (const auto& name : known_states()) reached[name] = 0;
  for (const auto& [name, times] : result.counts) reached[name] += times;
  for (const auto& [name, times] : network_states(result)) reached[name] += times;
  for (int i = 0; i < fault_kinds; ++i) {
    reached[fault_state(static_cast<FaultKind>(i))] += result.faults[static_cast<std::size_t>(i)];
  }
  return reached;
}

std::vector<std::string> missed(const Scenario& scenario, const RunResult& total) {
  const Coverage reached = coverage(total);
  std::vector<std::string> names;
  for (const auto& name : scenario.expects) {
    const auto found = reached.find(name);
    if (found == reached.end() || found->second == 0) names.push_back(name);
  }
  return names;
}

}  // namespace rejoin::simulation
