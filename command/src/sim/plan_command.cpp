// `rejoin sim plan` and `rejoin sim compare`: what a deployment will do.
#include <CLI/CLI.hpp>
#include <memory>

#include "rejoin/simulation/plan.h"
#include "sim/sim.h"

namespace rejoin::command {
namespace {

void make_sim_plan(CLI::App& command, bool compares, int& exit_code) {
  const auto wanted = std::make_shared<simulation::PlanCommand>();
  wanted->compares = compares;
  command
      .add_option("scenario", wanted->scenarios, "a TOML file, or the name of a shipped scenario")
      ->required()
      ->expected(1, compares ? 8 : 1);
  auto* seed = command.add_option_function<std::string>(
      "--seed",
      [wanted](const std::string& text) {
        wanted->seeds = {parse_seed(text), parse_seed(text)};
      },
      "run this one seed (default: the scenario's own, or 1)");
  command
      .add_option_function<std::string>(
          "--seeds", [wanted](const std::string& text) { wanted->seeds = parse_seed_range(text); },
          "run all seeds FIRST..LAST, at most 100, on all cores")
      ->excludes(seed);
  command.add_option("--page", wanted->page, "write the report with its charts to this HTML file");
  command.add_option("--json", wanted->json, "write all its tables to this file as JSON");
  command.add_option("--csv", wanted->csv, "write each table to a CSV file in this folder");
  command.callback([wanted, &exit_code] {
    const Result<bool> is_ok = wanted->run();
    exit_code = !is_ok.ok() ? fail(is_ok.error()) : *is_ok ? exit_done : exit_failed;
  });
}

}  // namespace

void add_sim_plan(CLI::App& sim, int& exit_code) {
  auto* plan = sim.add_subcommand("plan", "Measure a deployment: delays, bytes, losses, goals");
  make_sim_plan(*plan, false, exit_code);
  plan->footer(
      "Examples:\n"
      "  rejoin sim new --deployment my.toml          one to begin with\n"
      "  rejoin sim plan my.toml --page report.html   its report, also as a page with charts\n\n"
      "Exit codes: 0 it meets its goals, 1 it does not, or a seed failed, 2 wrong usage.");
  auto* compare = sim.add_subcommand("compare", "Put deployments, or providers, side by side");
  make_sim_plan(*compare, true, exit_code);
  compare->footer(
      "Examples:\n"
      "  rejoin sim compare a.toml b.toml   both with the same seeds, in one table\n"
      "  rejoin sim compare my.toml         once with each of its providers on all mobile links\n\n"
      "Exit codes: 0 one meets its goals at least, 1 none does, or a seed failed, 2 wrong usage.");
}

}  // namespace rejoin::command
