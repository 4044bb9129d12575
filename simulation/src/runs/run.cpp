#include "rejoin/simulation/run.h"

#include "runner/runner.h"
#include "wording/exception_failure.h"

namespace rejoin::simulation {

RunResult run(const Scenario& scenario, const RunOptions& options) {
  if (!options.workload) return Runner(scenario, options).run();
  try {
    return Runner(scenario, options).run();
  } catch (...) {  // from the workload's constructor or spaces()
    auto [check, message] = current_exception_failure();
    RunResult result;
    result.seed = options.seed;
    result.promise = Promise::workload;
    result.check = std::move(check);
    result.failure = std::move(message);
    return result;
  }
}

std::string violated(const RunResult& result) {
  if (!result.promise) return "";
  if (!result.check.empty()) return result.check;
  if (result.promise == Promise::workload) return "an unnamed check of the workload";
  return std::string(meaning(*result.promise));
}

}  // namespace rejoin::simulation
