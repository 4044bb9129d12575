// The one-line summary of a hub's devices, which several commands print.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "answer_fields.h"
#include "rejoin/node/devices.h"

namespace rejoin::command {

// "2000 devices: 3 behind, 97 offline, 1900 synced". Empty if there is none.
inline std::string device_summary_text(const nlohmann::json& summary) {
  std::int64_t total = 0;
  std::string parts;
  for (const char* state : node::device_state_names) {
    const std::int64_t count = integer_of(summary, state).value_or(0);
    if (count == 0) continue;
    total += count;
    parts += (parts.empty() ? "" : ", ") + std::to_string(count) + ' ' + state;
  }
  return total == 0 ? ""
                    : std::to_string(total) + (total == 1 ? " device: " : " devices: ") + parts;
}

}  // namespace rejoin::command
