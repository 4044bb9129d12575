// `rejoin sim run`: one seed of a scenario, or many.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <fstream>
#include <memory>
#include <optional>

#include "cli/sim.h"
#include "cli/single_run.h"
#include "cli/summary.h"
#include "rejoin/node/plain_text.h"
#include "rejoin/simulation/coverage.h"
#include "rejoin/simulation/trace_file.h"

namespace rejoin::simulation::cli {
namespace {

struct RunArguments {
  std::string scenario;
  std::string seed;
  std::string seeds;
  std::string default_seeds;  // empty: one seed
  std::string trace;
  std::optional<unsigned> threads;
  RunFlags flags;
};

Range<std::uint64_t> seeds_to_run(const RunArguments& arguments, const Scenario& scenario) {
  if (!arguments.seed.empty()) return Range<std::uint64_t>::of(parse_seed(arguments.seed));
  const std::string& text = arguments.seeds.empty() ? arguments.default_seeds : arguments.seeds;
  if (text.empty()) return Range<std::uint64_t>::of(scenario.seed.value_or(1));
  const auto seeds = parse_seed_range(text);
  if (seeds.high - seeds.low >= 1'000'000'000) {
    throw CLI::ValidationError("--seeds: at most 1000000000 seeds in one campaign");
  }
  return seeds;
}

class ProgressBar {
 public:
  ProgressBar() : shown_(::isatty(STDERR_FILENO) != 0) {}
  void show(std::uint64_t done, std::uint64_t of, std::uint64_t failed) {
    const auto now = std::chrono::steady_clock::now();
    if (!shown_ || (done != of && now - last_ < std::chrono::milliseconds(100))) return;
    last_ = now;
    constexpr std::uint64_t width = 40;
    const std::uint64_t full = width * done / of;
    std::string bar(full, '#');
    bar.resize(width, '.');
    std::fprintf(stderr, "\r[%s] %llu/%llu seeds, %llu failed%s", bar.c_str(),
                 static_cast<unsigned long long>(done), static_cast<unsigned long long>(of),
                 static_cast<unsigned long long>(failed), done == of ? "\n" : "");
  }

 private:
  bool shown_;
  std::chrono::steady_clock::time_point last_{};
};

// Reports what was expected of the seeds together, and did not occur in any of them.
bool report_unreached(const Scenario& scenario, const CampaignResult& result) {
  std::string states;
  for (const auto& state : missed(scenario, result.total)) {
    states += (states.empty() ? "" : ", ") + state;
  }
  bool is_any = !states.empty();
  if (is_any) {
    fail("all seeds passed, but " + scenario.name +
         " expects states that no seed reached: " + states);
  }
  for (const auto& [name, counts] : result.total.properties) {
    if (counts.kind != PropertyKind::sometimes || counts.held > 0) continue;
    fail("all seeds passed, but the property \"" + name + "\" held in none of them");
    is_any = true;
  }
  return is_any;
}

int conclude_run(const Summary& summary, const RunFlags& flags, const std::string& passed) {
  const CampaignResult& result = summary.result;
  if (!flags.json.empty() && !write_file(flags.json, summary.json())) return exit_failed;
  for (const RunResult& failure : result.failures) {
    report_failure(failure, summary.replay.of(failure.seed));
  }
  if (result.failed > result.failures.size()) {
    std::fprintf(stderr, "and %llu more seeds failed\n",
                 static_cast<unsigned long long>(result.failed - result.failures.size()));
  }
  if (result.failed > 0) {
    return fail(std::to_string(result.failed) + " of " + std::to_string(result.runs) +
                (result.runs == 1 ? " seed failed" : " seeds failed"));
  }
  if (result.runs > 1 && report_unreached(summary.scenario, result)) return exit_not_reached;
  std::printf("passed: %s, %s\n", node::plain_text(summary.scenario.name).c_str(), passed.c_str());
  return exit_done;
}

int run_one(const ReplayCommand& replay, const Scenario& scenario, std::uint64_t seed,
            const RunArguments& arguments) {
  SingleRun one(replay.program, scenario, arguments.flags);
  std::ofstream trace;
  if (!arguments.trace.empty()) {
    trace.open(arguments.trace, std::ios::binary | std::ios::trunc);
    if (!trace) return fail("cannot write the trace to " + arguments.trace);
    write_trace_head(trace, scenario, seed);
    one.trace = &trace;
  }
  one.survives_crash = replay.program.workload || !arguments.flags.story.empty();
  CrashHint::set(replay.for_crash(seed));
  const RunResult& result = one.run(seed);
  if (!arguments.trace.empty() && !trace.flush()) {
    return fail("the trace is incomplete: writing to " + arguments.trace + " failed");
  }
  const Summary summary = one.summary(replay);
  summary.print(arguments.flags.internals);
  if (!one.write_page()) return exit_failed;
  return conclude_run(
      summary, arguments.flags,
      "seed " + std::to_string(seed) + ": all nodes converged on " + result.state.to_string());
}

int run_many(const ReplayCommand& replay, const Scenario& scenario, Range<std::uint64_t> seeds,
             const RunArguments& arguments) {
  ProgressBar bar;
  std::uint64_t failed = 0;
  const CampaignOptions options{
      .first_seed = seeds.low,
      .last_seed = seeds.high,
      .threads = replay.program.is_external ? 1 : arguments.threads.value_or(0),
      .starting = [&](std::uint64_t seed) { CrashHint::set(replay.for_crash(seed)); },
      .progress =
          [&](const RunResult& result, std::uint64_t done, std::uint64_t of) {
            if (!result.ok) ++failed;
            bar.show(done, of, failed);
          },
      .workload = replay.program.workload,
      .twice = arguments.flags.twice};
  const auto began = std::chrono::steady_clock::now();
  CampaignResult result = run_campaign(scenario, options);
  const Summary summary{scenario, replay, std::move(result),
                        std::chrono::steady_clock::now() - began};
  summary.print(arguments.flags.internals);
  return conclude_run(summary, arguments.flags,
                      "seeds " + std::to_string(seeds.low) + ".." + std::to_string(seeds.high));
}

void check_usage(const Program& program, const RunArguments& arguments) {
  if (arguments.scenario.empty()) throw CLI::ValidationError("specify a scenario or a subcommand");
  if (!arguments.flags.from.empty() && arguments.flags.story.empty()) {
    throw CLI::ValidationError("--from requires --story");
  }
  if (!arguments.threads) return;
  if (arguments.seeds.empty() && (arguments.default_seeds.empty() || !arguments.seed.empty())) {
    throw CLI::ValidationError("--threads requires --seeds");
  }
  if (program.is_external && *arguments.threads > 1) {
    throw CLI::ValidationError(
        "--threads: an application in another process runs one seed at a time");
  }
}

int run_seeds(const Program& program, const RunArguments& arguments) {
  check_usage(program, arguments);
  const RunFlags& flags = arguments.flags;
  const auto scenario = load_scenario(program, arguments.scenario);
  if (!scenario.ok()) return fail(scenario.error());
  const auto seeds = seeds_to_run(arguments, *scenario);
  if (seeds.low != seeds.high && !(arguments.trace.empty() && flags.story.empty())) {
    throw CLI::ValidationError(std::string(flags.story.empty() ? "--trace" : "--story") +
                               " needs a single --seed");
  }
  if (!can_write(flags.json) || !can_write(flags.story)) return exit_failed;
  const ReplayCommand replay{program, "run", arguments.scenario, flags.twice};
  const CrashHint hint;
  return seeds.low == seeds.high ? run_one(replay, *scenario, seeds.low, arguments)
                                 : run_many(replay, *scenario, seeds, arguments);
}

void add_run_options(CLI::App& command, const Program& program, const std::string& default_seeds,
                     int& exit_code) {
  const auto arguments = std::make_shared<RunArguments>();
  arguments->default_seeds = default_seeds;
  command.add_option("scenario", arguments->scenario, "TOML file or name of a built-in scenario");
  auto* seed = command.add_option("--seed", arguments->seed,
                                  default_seeds.empty()
                                      ? "Run this seed (default: the scenario's seed, or 1)"
                                      : "Run only this seed");
  command.add_option("--seeds", arguments->seeds, "Run seeds FIRST..LAST in parallel")
      ->excludes(seed);
  command.add_option_function<unsigned>(
      "--threads", [arguments](unsigned threads) { arguments->threads = threads; },
      "Run this many seeds at a time (default: one per core)");
  command.add_option("--trace", arguments->trace, "Write the event trace to this file");
  add_run_flags(command, arguments->flags);
  command.callback([&command, program, arguments, &exit_code] {
    if (command.get_subcommands().empty()) exit_code = run_seeds(program, *arguments);
  });
}

}  // namespace

void make_sim_run(CLI::App& command, const Program& program, int& exit_code) {
  add_run_options(command, program, "", exit_code);
}

void add_sim_run(CLI::App& sim, const Program& program, int& exit_code) {
  const std::string exit_codes =
      "Exit codes: 0 all seeds passed, 1 a seed failed, 2 usage error, 3 all seeds passed but an\n"
      "expected state or a `sometimes` property was never reached.";
  auto* command = sim.add_subcommand("run", "Run a scenario with one or many seeds");
  make_sim_run(*command, program, exit_code);
  set_footer(*command, program,
             "Examples:\n"
             "  rejoin sim run partition_heal --seed 7                 run one seed\n"
             "  rejoin sim run everything --seeds 1..2000              run many seeds in parallel\n"
             "  rejoin sim run my.toml --seed 7 --trace out.txt        record a trace\n"
             "  rejoin sim run my.toml --seeds 1..20 --twice           check that the runs repeat "
             "exactly\n"
             "  rejoin sim run my.toml --seeds 1..500 --json out.json  write a summary for CI\n\n" +
                 exit_codes);
  auto* campaign = sim.add_subcommand("campaign", "Run many seeds (default: 1..100)");
  add_run_options(*campaign, program, "1..100", exit_code);
  set_footer(*campaign, program,
             "Examples:\n"
             "  rejoin sim campaign my.toml   the same as: run my.toml --seeds 1..100\n\n" +
                 exit_codes);
}

}  // namespace rejoin::simulation::cli
