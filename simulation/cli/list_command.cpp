// `list`: the built-in scenarios.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdio>
#include <string_view>

#include "cli/sim.h"

namespace rejoin::simulation::cli {
namespace {

constexpr std::array<std::string_view, 10> scenarios_for_users{
    "application",  "partition_heal", "crash_restart", "lossy_mesh", "one_way",
    "gray_failure", "clock_skew",     "disk_loss",     "edge_link",  "clinics"};

int list_scenarios() {
  const auto scenarios = shipped_scenarios();
  if (!scenarios.ok()) return fail(scenarios.error());
  std::size_t width = 0;
  for (const Scenario& scenario : *scenarios) width = std::max(width, scenario.name.size());
  const auto print = [&](const Scenario& scenario) {
    std::printf("%-*s  %s\n", static_cast<int>(width), scenario.name.c_str(),
                scenario.description.c_str());
  };
  std::puts("Scenarios for your application or deployment:");
  for (const std::string_view name : scenarios_for_users) {
    const auto found = std::ranges::find(*scenarios, name, &Scenario::name);
    if (found != scenarios->end()) print(*found);
  }
  std::puts("\nScenarios that test Rejoin itself:");
  for (const Scenario& scenario : *scenarios) {
    if (std::ranges::count(scenarios_for_users, scenario.name) == 0) print(scenario);
  }
  return exit_done;
}

}  // namespace

void add_sim_list(CLI::App& sim, int& exit_code) {
  sim.add_subcommand("list", "List the built-in scenarios")->callback([&exit_code] {
    exit_code = list_scenarios();
  });
}

}  // namespace rejoin::simulation::cli
