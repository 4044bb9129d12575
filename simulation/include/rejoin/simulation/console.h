// What programs need around a run that takes long.
#pragma once

#include <chrono>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::simulation {

// Whether a file could be written there, which is better known before the run. So it is for "".
Status check_writable(const std::string& path);

struct Scenario;

// Prints to stderr that the scenario's seed is of an earlier format, and the values that were
// adjusted in its node configurations.
void print_warnings(const Scenario& scenario);

// On stderr: a line that is written over on a terminal, and elsewhere one every 20 seconds.
class RunProgress {
 public:
  RunProgress();
  ~RunProgress();
  RunProgress(const RunProgress&) = delete;
  RunProgress& operator=(const RunProgress&) = delete;

  void show(double share);

 private:
  const bool is_terminal_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::chrono::steady_clock::time_point shown_ = began_;
};

}  // namespace rejoin::simulation
