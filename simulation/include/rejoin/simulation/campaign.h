// Many seeds of one scenario, on all cores.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "rejoin/simulation/run.h"

namespace rejoin::simulation {

struct CampaignOptions {
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1;  // included
  unsigned threads = 0;         // 0: as many as there are cores
  // Called in the thread that is about to run this seed.
  std::function<void(std::uint64_t seed)> starting = {};
  // Called from any of the threads, one at a time, after each run.
  std::function<void(const RunResult&, std::uint64_t done, std::uint64_t of)> progress = {};
  // Makes the workload of each run; empty: the built-in one.
  std::function<std::unique_ptr<Workload>()> workload = {};
  bool twice = false;  // see run_twice()
};

struct CampaignResult {
  std::uint64_t runs = 0;
  std::uint64_t failed = 0;
  std::vector<RunResult> failures;  // of the lowest seeds, at most ten, in order
  RunResult total;                  // everything summed up; converged_after: the longest
  // By property, the runs in which it held: once for `sometimes`, and else in all of its checks.
  std::map<std::string, std::uint64_t> seeds_held = {};
};

// Adds one run. The order of the calls does not matter.
void add_run(CampaignResult& campaign, const RunResult& one);

// The result does not depend on the number of threads.
CampaignResult run_campaign(const Scenario& scenario, const CampaignOptions& options);

}  // namespace rejoin::simulation
