// Sizes and times that name their unit: "48MB", "5m".
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace rejoin::node {

// Nothing unless it is a whole number and a unit, and fits.
std::optional<std::int64_t> parse_bytes(std::string_view text);
std::optional<std::int64_t> parse_milliseconds(std::string_view text);

}  // namespace rejoin::node
