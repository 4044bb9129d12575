// `rejoin sim shrink`: a failing run, made small.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>

#include "duration_option.h"
#include "rejoin/simulation/console.h"
#include "rejoin/simulation/shrink.h"
#include "sim/sim.h"

namespace rejoin::command {
namespace {

struct ShrinkArguments {
  std::string scenario;
  std::string seed;
  std::string out;
  std::string story;
  double budget_seconds = 60;
  std::uint64_t runs = 100'000;
  bool keep_seed = false;
};

// One line on a terminal, written over again and again.
class ShrinkLine {
 public:
  ShrinkLine() : shown_(::isatty(STDERR_FILENO) != 0) {}
  ~ShrinkLine() {
    if (shown_) std::fputs("\r\x1b[K", stderr);
  }
  void show(const simulation::ShrinkProgress& at) {
    const auto now = std::chrono::steady_clock::now();
    if (!shown_ || now - last_ < std::chrono::milliseconds(100)) return;
    last_ = now;
    std::fprintf(stderr,
                 "\r\x1b[K%llu runs; %zu nodes, %zu faults, %zu client steps, fails at %s; now: %s",
                 static_cast<unsigned long long>(at.runs), at.nodes, at.faults, at.client_steps,
                 seconds(at.failed_at).c_str(), at.pass.c_str());
  }

 private:
  bool shown_;
  std::chrono::steady_clock::time_point last_{};
};

std::string comment(const simulation::Shrunk& shrunk) {
  return "# Shrunk from a failing run. Violated invariant: " +
         std::string(meaning(*shrunk.result.promise)) + ".\n";
}

int shrink(const ShrinkArguments& arguments) {
  auto scenario = simulation::find_scenario(arguments.scenario);
  if (!scenario.ok()) return fail(scenario.error());
  simulation::print_warnings(*scenario);
  if (arguments.seed.empty() && !scenario->seed) {
    throw CLI::ValidationError("--seed: specify the failing seed");
  }
  const std::uint64_t seed = arguments.seed.empty() ? *scenario->seed : parse_seed(arguments.seed);
  const std::string out =
      arguments.out.empty() ? scenario->name + '-' + std::to_string(seed) + ".toml" : arguments.out;
  if (!can_write(out) || !can_write(arguments.story)) return exit_failed;

  simulation::ShrinkOptions options;
  options.budget = std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::duration<double>(arguments.budget_seconds));
  options.runs_max = arguments.runs;
  options.keep_seed = arguments.keep_seed;
  remember_run(replay_command(*scenario, seed));
  auto shrunk = [&] {
    ShrinkLine progress;
    options.trying = [&](const simulation::Scenario&, const simulation::ShrinkProgress& at) {
      progress.show(at);
    };
    return simulation::shrink(*scenario, seed, options);
  }();
  if (!shrunk.ok()) return fail(shrunk.error());
  const simulation::RunResult& result = shrunk->result;
  if (!write_file(out, comment(*shrunk) + shrunk->scenario.to_toml())) return exit_failed;
  const auto plural = [](std::size_t count) { return count == 1 ? "" : "s"; };
  const std::size_t nodes = shrunk->scenario.nodes.size(), faults = shrunk->scenario.planned.size();
  const std::size_t steps = result.client_steps.size();
  std::printf(
      "%s after %llu runs: %zu node%s, %zu fault%s, %zu client step%s, fails at %s\n"
      "%s\n"
      "  violated: %s\n"
      "  replay:   rejoin sim replay %s\n",
      shrunk->complete ? "fully shrunk" : "partly shrunk, at the limit of --runs or --budget,",
      static_cast<unsigned long long>(shrunk->runs), nodes, plural(nodes), faults, plural(faults),
      steps, plural(steps), seconds(result.failed_at).c_str(), result.failure.c_str(),
      std::string(meaning(*result.promise)).c_str(), out.c_str());
  if (arguments.story.empty()) return exit_done;
  Story story;
  simulation::RunOptions again{.seed = *shrunk->scenario.seed};
  story.record(again);
  const auto told = simulation::run_apart(shrunk->scenario, again);
  return story.write(shrunk->scenario, told, arguments.story) ? exit_done : exit_failed;
}

}  // namespace

void add_sim_shrink(CLI::App& sim, int& exit_code) {
  auto* command = sim.add_subcommand("shrink", "Reduce a failing run to a minimal scenario");
  const auto arguments = std::make_shared<ShrinkArguments>();
  command->add_option("scenario", arguments->scenario, "TOML file or name of a built-in scenario")
      ->required();
  command->add_option("--seed", arguments->seed, "Shrink the run with this failing seed");
  command->add_option("--out", arguments->out,
                      "Write the result to this file (default: SCENARIO-SEED.toml)");
  command->add_option("--story", arguments->story,
                      "Write a timeline of the shrunk run to this HTML file");
  command
      ->add_option("--budget", arguments->budget_seconds,
                   "Search for at most this long (default: 60s)")
      ->type_name("TIME")
      ->transform(duration_in_seconds())
      ->check(CLI::Range(0.0, 1e12).description(""));
  command->add_option("--runs", arguments->runs, "Try at most this many runs (default: 100000)");
  command->add_flag("--keep-seed", arguments->keep_seed,
                    "Do not try other seeds that violate the same invariant");
  command->footer(
      "Removes faults, nodes, clients, steps, data types and message losses, and shortens the\n"
      "rest, as long as the run still violates the same invariant. A run that crashes the process\n"
      "with an assertion or a signal also counts as a violation. The output file includes its\n"
      "seed.\n\n"
      "Examples:\n"
      "  rejoin sim shrink my.toml --seed 7                     write my_scenario-7.toml\n"
      "  rejoin sim replay my_scenario-7.toml --story out.html  view the shrunk run\n\n"
      "Exit codes: 0 success, 1 the seed does not fail or the file cannot be written,\n"
      "2 usage error.");
  command->callback([arguments, &exit_code] { exit_code = shrink(*arguments); });
}

}  // namespace rejoin::command
