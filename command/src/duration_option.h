// Lets a numeric option accept a duration.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <string>

#include "rejoin/node/quantities.h"

namespace rejoin::command {

// Converts "2m" or "1h30m" to seconds, and passes a plain number on as it is.
inline CLI::Validator duration_in_seconds() {
  const auto convert = [](std::string& text) -> std::string {
    if (const auto time = node::parse_duration(text)) {
      text = std::to_string(std::chrono::duration<double>(*time).count());
    } else if (double seconds = 0; !CLI::detail::lexical_cast(text, seconds)) {
      return std::string("expected a number of seconds, or ") + node::duration_hint;
    }
    return {};
  };
  return {convert, ""};
}

// Adds --timeout, of at most a day. `seconds` has the default, and must live as long as the
// command.
inline void add_timeout_option(CLI::App& command, double& seconds, const char* description) {
  constexpr double day_seconds = 86'400;
  command.add_option("--timeout", seconds, description)
      ->type_name("SECONDS")
      ->transform(duration_in_seconds())
      ->check(CLI::Range(0.0, day_seconds).description(""))
      ->capture_default_str();
}

inline std::chrono::milliseconds in_millis(double seconds) {
  return std::chrono::ceil<std::chrono::milliseconds>(std::chrono::duration<double>(seconds));
}

}  // namespace rejoin::command
