// The liveness of a member.
#pragma once

#include <cstdint>

namespace rejoin::transport {

enum class Life : std::uint8_t { alive, suspected, dead };
const char* life_name(Life life);  // "alive"

}  // namespace rejoin::transport
