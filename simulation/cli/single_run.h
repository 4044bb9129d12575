// One run with the flags that run, replay, story and shrink have in common.
#pragma once

#include <chrono>
#include <ostream>
#include <string>

#include "cli/commands.h"
#include "cli/summary.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation::cli {

struct RunFlags {
  std::string json;
  std::string story;  // the file for the page
  std::string from;
  bool twice = false;
  bool internals = false;
  bool prints_story = false;
};
void add_run_flags(CLI::App& command, RunFlags& flags);

class SingleRun {
 public:
  // Keeps the references. Throws CLI::ValidationError for a wrong --from.
  SingleRun(const Program& program, const Scenario& scenario, const RunFlags& flags);

  std::ostream* trace = nullptr;
  // Tries the run in a child process first, unless the workload is external.
  bool survives_crash = true;

  const RunResult& run(std::uint64_t seed);

  Summary summary(const ReplayCommand& replay) const;
  void print_story() const;
  bool write_page() const;  // if --story was given; false if it cannot be written

 private:
  const Program& program_;
  const Scenario& scenario_;
  const RunFlags& flags_;
  RecordedPart part_;
  Recording recording_;
  RunResult result_;
  std::chrono::steady_clock::duration took_{};
};

}  // namespace rejoin::simulation::cli
