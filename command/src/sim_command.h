// How `rejoin` starts the simulator, which is the separate program `rejoin-sim`.
#pragma once

#include <string>
#include <vector>

namespace rejoin::command {

inline constexpr const char* sim_description =
    "Test and plan clusters in the deterministic simulator";

// `rejoin-sim --complete LINE` does the work of `rejoin complete LINE`.
inline constexpr const char* sim_completion_flag = "--complete";

// Replaces this process, so its ID, descriptors and environment carry over. Returns only on
// failure, after printing the cause.
int exec_simulator(std::vector<std::string> arguments);

}  // namespace rejoin::command
