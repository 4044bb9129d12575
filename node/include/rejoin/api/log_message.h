// A line of a node's log, for a host that takes the log (NodeOptions::on_log).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace rejoin::node {

enum class LogLevel : std::uint8_t { trace, debug, info, warn, error };

struct LogMessage {
  LogLevel level = LogLevel::info;
  std::string event;  // a stable name (docs/reference/log-events.md)
  std::string text;   // for people; it may quote users' data, including control characters
  std::string space;  // empty unless it concerns one
  std::string peer;   // likewise
  std::chrono::system_clock::time_point time;
};

}  // namespace rejoin::node
