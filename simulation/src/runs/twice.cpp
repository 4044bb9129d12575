#include <algorithm>
#include <charconv>
#include <sstream>

#include "rejoin/simulation/run.h"
#include "runs/trace_difference.h"
#include "wording/printable.h"

namespace rejoin::simulation {
namespace {

// A trace line starts with "<seconds>.<microseconds>", unless it continues a text of several lines.
std::optional<Duration> time_of_trace_line(std::string_view line) {
  std::string digits(line.substr(0, line.find(' ')));
  std::int64_t micros = 0;
  if (std::erase(digits, '.') != 1) return std::nullopt;
  const char* end = digits.data() + digits.size();
  if (std::from_chars(digits.data(), end, micros).ptr != end) return std::nullopt;
  return Duration(micros);
}

Duration time_of_difference(std::string_view first_trace, const TraceDifference& difference) {
  const auto first = time_of_trace_line(difference.first);
  const auto second = time_of_trace_line(difference.second);
  if (first || second) {
    return std::min(first.value_or(Duration::max()), second.value_or(Duration::max()));
  }
  std::string_view before = first_trace.substr(
      0, static_cast<std::size_t>(difference.first.begin() - first_trace.begin()));
  while (!before.empty()) {
    before.remove_suffix(1);
    const std::size_t start = before.rfind('\n') + 1;
    if (const auto time = time_of_trace_line(before.substr(start))) return *time;
    before = before.substr(0, start);
  }
  return Duration(0);
}

std::string shown_trace_line(std::string_view line) {
  return line.empty() ? "(has ended)" : printable(line, 400);
}

}  // namespace

RunResult run_twice(const Scenario& scenario, const RunOptions& options,
                    RunResult (*run_once)(const Scenario&, const RunOptions&)) {
  std::ostringstream first, second;
  RunOptions traced = options;
  traced.trace = &first;
  RunResult result = run_once(scenario, traced);
  if (options.trace != nullptr) *options.trace << first.view();
  traced.trace = &second;
  traced.recording = nullptr;
  run_once(scenario, traced);

  const auto difference = first_difference(first.view(), second.view());
  if (!difference) return result;
  result.ok = false;
  result.promise = Promise::workload;
  result.check = repeatability_check;
  result.failed_at = time_of_difference(first.view(), *difference);
  result.failure = "two runs differ at trace line " + std::to_string(difference->line) +
                   "; look for threads, clocks, randomness or state that the simulator does not "
                   "control\nfirst run:  " +
                   shown_trace_line(difference->first) +
                   "\nsecond run: " + shown_trace_line(difference->second);
  return result;
}

}  // namespace rejoin::simulation
