// `rejoin sim shrink`: a failing run, made small.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli/sim.h"
#include "cli/single_run.h"
#include "cli/summary.h"
#include "rejoin/node/quantities.h"
#include "rejoin/simulation/shrink.h"
#include "rejoin/simulation/story.h"
#include "wording/amounts.h"
#include "wording/seconds.h"

namespace rejoin::simulation::cli {
namespace {

struct ShrinkArguments {
  std::string scenario;
  std::string seed;
  std::string out;
  std::string budget = "60s";
  std::uint64_t runs = 100'000;
  bool keep_seed = false;
  RunFlags flags;
};

// One line on a terminal, written over again and again.
class ShrinkLine {
 public:
  ShrinkLine() : shown_(::isatty(STDERR_FILENO) != 0) {}
  ~ShrinkLine() {
    if (shown_) std::fputs("\r\x1b[K", stderr);
  }
  void show(const ShrinkProgress& at) {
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

std::chrono::milliseconds parse_budget(const std::string& text) {
  constexpr double seconds_max = 1e9;
  double number = -1;
  if (const auto time = node::parse_duration(text)) {
    number = std::chrono::duration<double>(*time).count();
  } else if (!CLI::detail::lexical_cast(text, number) || !(number >= 0)) {
    throw CLI::ValidationError(std::string("--budget: expected a number of seconds, or ") +
                               node::duration_hint);
  }
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::duration<double>(std::min(number, seconds_max)));
}

// An application can inject faults that the scenario does not list.
std::size_t fault_count(const Shrunk& shrunk) {
  return std::max(shrunk.scenario.planned.size(), shrunk.result.struck.size());
}

void print_shrunk(const Shrunk& shrunk, const std::string& replay) {
  const RunResult& result = shrunk.result;
  std::printf(
      "%s after %s: %s, %s, %s, fails at %s\n%s",
      shrunk.complete ? "fully shrunk" : "partly shrunk, at the limit of --runs or --budget,",
      count_text(shrunk.runs, "run").c_str(),
      count_text(shrunk.scenario.nodes.size(), "node").c_str(),
      count_text(fault_count(shrunk), "fault").c_str(),
      count_text(result.client_steps.size(), "client step").c_str(),
      seconds(result.failed_at).c_str(), failure_text(result, replay).c_str());
}

std::string shrunk_as_json(const Shrunk& shrunk, const std::string& file,
                           const std::string& replay) {
  CampaignResult one;
  add_run(one, shrunk.result);
  return json_file(
      {{"scenario", shrunk.scenario.name},
       {"file", file},
       {"seed", shrunk.result.seed},
       {"nodes", shrunk.scenario.nodes.size()},
       {"faults", fault_count(shrunk)},
       {"steps", shrunk.result.client_steps.size()},
       {"runs", shrunk.runs},
       {"complete", shrunk.complete},
       {"properties", properties_as_json(one)},
       {"failures", nlohmann::ordered_json::array({failure_as_json(shrunk.result, replay)})}});
}

int shrink_run(const Program& program, const ShrinkArguments& arguments) {
  const RunFlags& flags = arguments.flags;
  ShrinkOptions options{.budget = parse_budget(arguments.budget),
                        .runs_max = arguments.runs,
                        .keep_seed = arguments.keep_seed,
                        .workload = program.workload,
                        .may_fork = !program.is_external};
  const auto scenario = load_scenario(program, arguments.scenario);
  if (!scenario.ok()) return fail(scenario.error());
  // The programs of earlier releases took seed 1.
  if (arguments.seed.empty() && !scenario->seed && !program.workload) {
    throw CLI::ValidationError("--seed: specify the failing seed");
  }
  const std::uint64_t seed =
      arguments.seed.empty() ? scenario->seed.value_or(1) : parse_seed(arguments.seed);
  const std::string out =
      arguments.out.empty() ? scenario->name + '-' + std::to_string(seed) + ".toml" : arguments.out;
  if (!can_write(out) || !can_write(flags.story) || !can_write(flags.json)) return exit_failed;

  const CrashHint hint;
  CrashHint::set(ReplayCommand{program, "shrink", arguments.scenario}.for_crash(seed));
  const auto shrunk = [&] {
    ShrinkLine progress;
    options.trying = [&](const Scenario&, const ShrinkProgress& at) { progress.show(at); };
    return shrink(*scenario, seed, options);
  }();
  if (!shrunk.ok()) return fail(shrunk.error());
  const std::string comment =
      "# Shrunk from a failing run. " + violation_sentence(shrunk->result) + '\n';
  if (!write_file(out, comment + shrunk->scenario.to_toml())) return exit_failed;
  const std::string replay = ReplayCommand{program, "replay", out}.of(std::nullopt);
  print_shrunk(*shrunk, replay);
  if (!flags.json.empty() && !write_file(flags.json, shrunk_as_json(*shrunk, out, replay))) {
    return exit_failed;
  }
  if (flags.story.empty()) return exit_done;
  SingleRun again(program, shrunk->scenario, flags);
  again.run(shrunk->scenario.seed.value_or(seed));
  return again.write_page() ? exit_done : exit_failed;
}

}  // namespace

void add_sim_shrink(CLI::App& sim, const Program& program, int& exit_code) {
  auto* command = sim.add_subcommand("shrink", "Reduce a failing run to a minimal scenario");
  const auto arguments = std::make_shared<ShrinkArguments>();
  command->add_option("scenario", arguments->scenario, "TOML file or name of a built-in scenario")
      ->required();
  command->add_option("--seed", arguments->seed, "Shrink the run with this failing seed");
  command->add_option("--out", arguments->out,
                      "Write the result to this file (default: SCENARIO-SEED.toml)");
  command->add_option("--json", arguments->flags.json, "Also write a summary to this JSON file");
  auto* story = command->add_option("--story", arguments->flags.story,
                                    "Write a timeline of the shrunk run to this HTML file");
  command
      ->add_flag("--internals", arguments->flags.internals,
                 "Include protocol messages and system spaces in the timeline")
      ->needs(story);
  command
      ->add_option("--budget,--seconds", arguments->budget,
                   "Search for at most this long (default: 60s)")
      ->type_name("TIME");
  command->add_option("--runs", arguments->runs, "Try at most this many runs (default: 100000)");
  command->add_flag("--keep-seed", arguments->keep_seed,
                    "Do not try other seeds that violate the same property");
  set_footer(
      *command, program,
      "Removes faults, nodes, clients, steps, data types and message losses, and shortens the\n"
      "rest, as long as the run still violates the same property. A run that crashes the process\n"
      "with an assertion or a signal also counts as a violation. The output file includes its\n"
      "seed.\n\n"
      "Examples:\n"
      "  rejoin sim shrink my.toml --seed 7                    write my_scenario-7.toml\n"
      "  rejoin sim story my_scenario-7.toml --story out.html  view the shrunk run\n\n"
      "Exit codes: 0 success, 1 the seed does not fail or the file cannot be written,\n"
      "2 usage error.");
  command->callback(
      [program, arguments, &exit_code] { exit_code = shrink_run(program, *arguments); });
}

}  // namespace rejoin::simulation::cli
