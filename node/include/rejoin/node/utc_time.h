// Parses the times that users type.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rejoin::node {

// Parses "2026-11-28T12:00:00Z", with or without a fraction of a second, to Unix milliseconds.
std::optional<std::uint64_t> parse_utc_time(const std::string& text);

}  // namespace rejoin::node
