// `rejoin sim plan` and `rejoin sim compare`: what a deployment will do.
#include <CLI/CLI.hpp>
#include <memory>

#include "cli/sim.h"
#include "rejoin/simulation/plan.h"

namespace rejoin::simulation::cli {
namespace {

void make_sim_plan(CLI::App& command, const Program& program, bool compares, int& exit_code) {
  const auto wanted = std::make_shared<PlanCommand>();
  wanted->compares = compares;
  wanted->workload = program.workload;
  command.add_option("scenario", wanted->scenarios, "TOML file or name of a built-in scenario")
      ->required()
      ->expected(1, compares ? 8 : 1);
  auto* seed = command.add_option_function<std::string>(
      "--seed",
      [wanted](const std::string& text) {
        wanted->seeds = {parse_seed(text), parse_seed(text)};
      },
      "Run this seed (default: the scenario's seed, or 1)");
  command
      .add_option_function<std::string>(
          "--seeds", [wanted](const std::string& text) { wanted->seeds = parse_seed_range(text); },
          "Run seeds FIRST..LAST in parallel (at most 100)")
      ->excludes(seed);
  command.add_option("--page", wanted->page, "Write the report with charts to this HTML file");
  command.add_option("--json", wanted->json, "Write all tables to this JSON file");
  command.add_option("--csv", wanted->csv, "Write each table to a CSV file in this directory");
  command.callback([wanted, is_external = program.is_external, &exit_code] {
    if (is_external) {
      throw CLI::ValidationError("plan and compare cannot run an application in another process");
    }
    const Result<bool> is_ok = wanted->run();
    exit_code = !is_ok.ok() ? fail(is_ok.error()) : *is_ok ? exit_done : exit_failed;
  });
}

}  // namespace

void add_sim_plan(CLI::App& sim, const Program& program, int& exit_code) {
  auto* plan = sim.add_subcommand("plan", "Estimate a deployment's latency, traffic and data loss");
  make_sim_plan(*plan, program, false, exit_code);
  set_footer(
      *plan, program,
      "Examples:\n"
      "  rejoin sim new --deployment my.toml          create a template\n"
      "  rejoin sim plan my.toml --page report.html   print the report and write it as HTML\n\n"
      "Exit codes: 0 all goals are met, 1 a goal is missed or a seed failed, 2 usage error.");
  auto* compare = sim.add_subcommand("compare", "Compare deployments or network providers");
  make_sim_plan(*compare, program, true, exit_code);
  set_footer(
      *compare, program,
      "Examples:\n"
      "  rejoin sim compare a.toml b.toml   run both with the same seeds\n"
      "  rejoin sim compare my.toml         run once per provider, using it on all mobile links\n\n"
      "Exit codes: 0 at least one meets its goals, 1 none does or a seed failed, 2 usage error.");
}

}  // namespace rejoin::simulation::cli
