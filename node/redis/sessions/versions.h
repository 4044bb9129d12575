// The versions that the listener reports.
#pragma once

namespace rejoin::node::redis {

// Clients choose their commands by this version, so it is that of the commands that are supported.
inline constexpr const char* compatible_version = "7.0.0";
inline constexpr int compatible_version_number = 0x07'00'00;

}  // namespace rejoin::node::redis
