#include "cli/single_run.h"

#include <CLI/CLI.hpp>
#include <cstdio>

#include "cli/sim.h"
#include "cli/story_page.h"
#include "rejoin/simulation/console.h"

namespace rejoin::simulation::cli {

void add_run_flags(CLI::App& command, RunFlags& flags) {
  command.add_option("--json", flags.json, "Also write the summary to this JSON file");
  command.add_option("--story", flags.story, "Write a timeline of the run to this HTML file");
  command.add_option("--from", flags.from,
                     "Start the timeline at this time, such as 9h (default: show the end)");
  command.add_flag("--twice", flags.twice,
                   "Run each seed twice, and fail at the first step that differs");
  command.add_flag("--internals", flags.internals,
                   "Also show protocol counters, messages and system spaces");
}

SingleRun::SingleRun(const Program& program, const Scenario& scenario, const RunFlags& flags)
    : program_(program), scenario_(scenario), flags_(flags) {
  part_.has_internals = flags.internals;
  if (!flags.from.empty()) {
    part_.from = parse_duration(flags.from);
    if (!part_.from || *part_.from > scenario.duration) {
      throw CLI::ValidationError("--from: expected a time within the duration, such as 90s or 9h");
    }
  }
  // An application's early writes matter, however many messages follow them.
  if (part_.from || !program.workload) part_.messages_max = drawn_messages_max;
}

const RunResult& SingleRun::run(std::uint64_t seed) {
  RunProgress progress;
  const RunOptions options{
      .seed = seed,
      .trace = trace,
      .hash_trace = true,
      .recording = flags_.prints_story || !flags_.story.empty() ? &recording_ : nullptr,
      .workload = program_.workload,
      .recorded = part_,
      .progress = [&](Duration now) { progress.show(1.0 * now / scenario_.duration); }};
  const auto run_once = survives_crash && !program_.is_external ? run_apart : simulation::run;
  const auto began = std::chrono::steady_clock::now();
  result_ = flags_.twice ? run_twice(scenario_, options, run_once) : run_once(scenario_, options);
  took_ = std::chrono::steady_clock::now() - began;
  return result_;
}

Summary SingleRun::summary(const ReplayCommand& replay) const {
  CampaignResult one;
  add_run(one, result_);
  one.total = result_;
  return {scenario_, replay, std::move(one), took_};
}

void SingleRun::print_story() const {
  for (const StoryLine& line : tell(recording_, result_)) {
    std::printf("%9.3f s  %s\n", std::chrono::duration<double>(line.at).count(), line.text.c_str());
  }
  if (flags_.story.empty() && part_.messages_max == drawn_messages_max) {
    const std::string note = note_on_drawn_part(recording_);
    if (!note.empty()) std::printf(" %s\n", note.c_str());
  }
}

bool SingleRun::write_page() const {
  if (flags_.story.empty()) return true;
  if (!write_file(flags_.story, story_page(scenario_, recording_, result_))) return false;
  std::printf("  timeline: %s\n", flags_.story.c_str());
  const std::string note = note_on_drawn_part(recording_);
  if (!note.empty()) std::printf(" %s\n", note.c_str());
  return true;
}

}  // namespace rejoin::simulation::cli
