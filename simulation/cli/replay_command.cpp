// `replay` and `story`: one run again, from a scenario or a trace.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <fstream>
#include <memory>
#include <sstream>

#include "cli/sim.h"
#include "cli/single_run.h"
#include "cli/summary.h"
#include "rejoin/simulation/trace_file.h"
#include "runs/trace_difference.h"

namespace rejoin::simulation::cli {
namespace {

struct ReplayArguments {
  std::string file;
  std::string seed;
  RunFlags flags;
};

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

bool reproduces(const std::string& recorded, const std::string& replayed, const std::string& file) {
  if (const auto difference =
          first_difference(without_failure_message(recorded), without_failure_message(replayed))) {
    fail("this build does not reproduce the run: trace line " + std::to_string(difference->line) +
         " differs from " + file);
    return false;
  }
  std::puts(recorded == replayed
                ? "the run reproduced the trace byte for byte"
                : "the run reproduced the trace, except for the text of the failure message");
  return true;
}

int conclude_replay(std::optional<Promise> breaks, const RunResult& result,
                    const std::string& command) {
  if (result.ok && !breaks) {
    std::printf("passed: all nodes converged on %s\n", result.state.to_string().c_str());
    return exit_done;
  }
  if (!result.ok) report_failure(result, command);
  if (!breaks || result.check == repeatability_check) return exit_failed;
  const std::string stated =
      "the file expects this run to " +
      (breaks == Promise::workload ? "fail a check of the workload"
                                   : "violate \"" + std::string(to_string(*breaks)) + '"');
  if (result.ok) return fail(stated + ", but it passes; the bug appears to be fixed");
  if (result.promise && result.promise != breaks) {
    return fail(stated + ", but it violates \"" + std::string(to_string(*result.promise)) + '"');
  }
  return exit_failed;
}

// The lines are empty if the text is not a trace.
Result<TraceFile> read_run(const Program& program, const std::string& file,
                           const std::string& text) {
  if (!is_trace(text)) {
    REJOIN_TRY_ASSIGN(Scenario scenario, load_scenario(program, file));
    return TraceFile{std::move(scenario), ""};
  }
  REJOIN_TRY_ASSIGN(TraceFile trace, read_trace(text, file));
  REJOIN_TRY(check_scenario(program, trace.scenario));
  return trace;
}

int replay_run(const Program& program, const ReplayArguments& arguments) {
  const RunFlags& flags = arguments.flags;
  if (!flags.from.empty() && flags.story.empty() && !flags.prints_story) {
    throw CLI::ValidationError("--from requires --story");
  }
  std::ostringstream text;
  text << std::ifstream(arguments.file, std::ios::binary).rdbuf();
  const auto file = read_run(program, arguments.file, text.str());
  if (!file.ok()) return fail(file.error());
  const Scenario& scenario = file->scenario;
  const std::uint64_t seed =
      arguments.seed.empty() ? scenario.seed.value_or(1) : parse_seed(arguments.seed);
  const bool is_same_run = scenario.format == replay_format && seed == scenario.seed.value_or(1);
  SingleRun one(program, scenario, flags);
  if (!can_write(flags.story) || !can_write(flags.json)) return exit_failed;

  std::ostringstream lines;
  if (is_same_run && is_trace(text.view())) one.trace = &lines;
  const ReplayCommand replay{program, "replay", arguments.file, flags.twice};
  const CrashHint hint;
  CrashHint::set(replay.for_crash(seed));
  const RunResult& result = one.run(seed);

  const Summary summary = one.summary(replay);
  flags.prints_story ? one.print_story() : summary.print(flags.internals);
  if (!one.write_page()) return exit_failed;
  if (!flags.json.empty() && !write_file(flags.json, summary.json())) return exit_failed;
  if (one.trace != nullptr && result.check != repeatability_check &&
      !reproduces(file->lines, lines.str(), arguments.file)) {
    return exit_failed;
  }
  const bool expects_failure = is_same_run && !flags.prints_story;
  return conclude_replay(expects_failure ? scenario.breaks : std::nullopt, result, replay.of(seed));
}

void add_replay_options(CLI::App& command, const Program& program, bool prints_story,
                        int& exit_code) {
  const auto arguments = std::make_shared<ReplayArguments>();
  arguments->flags.prints_story = prints_story;
  command.add_option("file", arguments->file, "Scenario, or a file written by `shrink` or --trace")
      ->required();
  command.add_option("--seed", arguments->seed, "Use this seed (default: the file's seed, or 1)");
  add_run_flags(command, arguments->flags);
  command.callback(
      [program, arguments, &exit_code] { exit_code = replay_run(program, *arguments); });
}

}  // namespace

void add_sim_replay(CLI::App& sim, const Program& program, int& exit_code) {
  const std::string exit_codes =
      "Exit codes: 0 the run passed, 1 it failed or the file cannot be replayed, 2 usage error.";
  auto* command = sim.add_subcommand("replay", "Replay a shrunk scenario or a trace");
  add_replay_options(*command, program, false, exit_code);
  command->footer(
      "A trace is compared with the new run byte for byte. A file of an earlier format is run\n"
      "with a warning, and not compared, because its seed now gives a different run.\n\n" +
      exit_codes);
  auto* story = sim.add_subcommand("story", "Print a timeline of one run");
  add_replay_options(*story, program, true, exit_code);
  set_footer(
      *story, program,
      "Prints the application's actions and writes, when other nodes received them, the faults,\n"
      "and the property that failed.\n\n"
      "Examples:\n"
      "  rejoin sim story my.toml --seed 7                     print the timeline of a seed\n"
      "  rejoin sim story my_scenario-7.toml --story out.html  also draw it, for a shrunk run\n\n" +
          exit_codes);
}

}  // namespace rejoin::simulation::cli
