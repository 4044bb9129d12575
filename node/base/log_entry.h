// One line of the node's log.
#pragma once

#include <chrono>
#include <string>

namespace rejoin::node {

// As spdlog numbers them.
inline constexpr int log_trace = 0;
inline constexpr int log_debug = 1;
inline constexpr int log_info = 2;
inline constexpr int log_warn = 3;
inline constexpr int log_error = 4;

// What one line says. `event` names its kind for programs and is stable; `message` is the sentence
// for people, and says all of it.
struct LogEntry {
  int level = log_info;
  const char* event = "";
  std::string message;
  std::string space = {};  // where it concerns one
  std::string peer = {};   // where it concerns one
  std::chrono::system_clock::time_point time = std::chrono::system_clock::now();
};

}  // namespace rejoin::node
