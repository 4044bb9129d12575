// `rejoin sim replay`: one run again, from a file that carries its seed.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <memory>
#include <sstream>

#include "rejoin/simulation/console.h"
#include "rejoin/simulation/trace_file.h"
#include "sim/sim.h"

namespace rejoin::command {
namespace {

using simulation::RunResult;
using simulation::Scenario;

struct ReplayArguments {
  std::string file;
  std::string seed;
  std::string story;
  std::string from;
};

// The number of the first line in which the two differ; 0 when they are equal.
std::size_t first_difference(std::string_view one, std::string_view other) {
  if (one == other) return 0;
  const auto at = std::mismatch(one.begin(), one.end(), other.begin(), other.end()).first;
  return 1 + static_cast<std::size_t>(std::count(one.begin(), at, '\n'));
}

// Removes the message from the "<time> FAILED <message>" line. Its wording varies between releases.
std::string without_failure_message(std::string trace) {
  constexpr std::string_view marker = " FAILED ";
  for (auto at = trace.find(marker); at != std::string::npos; at = trace.find(marker, at + 1)) {
    const std::size_t line = trace.rfind('\n', at) + 1;  // 0 on the first line
    if (trace.find(' ', line) != at) continue;
    const std::size_t message = at + marker.size();
    return trace.erase(message, trace.find('\n', message) - message);
  }
  return trace;
}

int conclude(const Scenario& scenario, const RunResult& result, const std::string& command) {
  if (result.ok && !scenario.breaks) {
    std::printf("passed: all nodes converged on %s\n", result.state.to_string().c_str());
    return exit_done;
  }
  std::fflush(stdout);
  if (!result.ok) report_failure(result, command);
  if (!scenario.breaks) return exit_failed;
  const std::string stated =
      "the file expects this run to violate \"" + std::string(to_string(*scenario.breaks)) + "\"";
  if (result.ok) return fail(stated + ", but it passes; the bug appears to be fixed");
  if (result.promise != scenario.breaks) {
    return fail(stated + ", but it violates \"" + std::string(to_string(*result.promise)) + '"');
  }
  return exit_failed;
}

int replay(const ReplayArguments& arguments) {
  std::ostringstream read;
  read << std::ifstream(arguments.file, std::ios::binary).rdbuf();
  const std::string text = read.str();
  const bool is_trace = simulation::is_trace(text);
  simulation::TraceFile trace;
  Scenario scenario;
  if (is_trace) {
    auto found = simulation::read_trace(text, arguments.file);
    if (!found.ok()) return fail(found.error());
    trace = *std::move(found);
    scenario = trace.scenario;
  } else {
    auto found = simulation::find_scenario(arguments.file);
    if (!found.ok()) return fail(found.error());
    scenario = *std::move(found);
  }
  simulation::print_warnings(scenario);
  const bool is_same_run = scenario.format == simulation::replay_format;
  if (!is_same_run) scenario.breaks.reset();
  if (!arguments.seed.empty()) scenario.seed = parse_seed(arguments.seed);
  if (!scenario.seed) scenario.seed = 1;
  const auto from = simulation::parse_duration(arguments.from);
  if (!arguments.from.empty() && (!from || *from > scenario.duration)) {
    throw CLI::ValidationError("--from: expected a time within the duration, such as 90s or 9h");
  }
  if (!can_write(arguments.story)) return exit_failed;

  std::ostringstream lines;
  simulation::RunOptions options;
  options.seed = *scenario.seed;
  if (is_trace) options.trace = &lines;
  Story story(from);
  if (!arguments.story.empty()) story.record(options);
  // `rejoin sim run` cannot read a trace.
  const std::string command =
      is_trace ? "rejoin sim replay " + arguments.file + " --seed " + std::to_string(options.seed)
               : replay_command(scenario, options.seed);
  remember_run(command);
  const RunResult result = simulation::run_apart(scenario, options);
  if (is_trace && is_same_run && arguments.seed.empty()) {
    const std::string replayed = lines.str();
    if (const std::size_t line = first_difference(without_failure_message(trace.lines),
                                                  without_failure_message(replayed))) {
      return fail("this build does not reproduce the run: trace line " + std::to_string(line) +
                  " differs from " + arguments.file);
    }
    std::puts(trace.lines == replayed
                  ? "the run reproduced the trace byte for byte"
                  : "the run reproduced the trace, except for the text of the failure message");
  }
  const int exit_code = conclude(scenario, result, command);
  if (!arguments.story.empty() && !story.write(scenario, result, arguments.story))
    return exit_failed;
  return exit_code;
}

}  // namespace

void add_sim_replay(CLI::App& sim, int& exit_code) {
  auto* command = sim.add_subcommand("replay", "Replay a shrunk scenario or a trace");
  const auto arguments = std::make_shared<ReplayArguments>();
  command->add_option("file", arguments->file, "Scenario, or a file written by `shrink` or --trace")
      ->required();
  command->add_option("--seed", arguments->seed, "Use this seed (default: the file's seed, or 1)");
  auto* story = command->add_option("--story", arguments->story,
                                    "Write a timeline of the run to this HTML file");
  command
      ->add_option("--from", arguments->from,
                   "Start the timeline at this time, such as 9h (default: show the end)")
      ->needs(story);
  command->footer(
      "A trace is compared with the new run byte for byte. A file of an earlier format is run\n"
      "with a warning, and not compared, because its seed now gives a different run.\n\n"
      "Exit codes: 0 the run passed, 1 it failed or the file cannot be replayed, 2 usage error.");
  command->callback([arguments, &exit_code] { exit_code = replay(*arguments); });
}

}  // namespace rejoin::command
