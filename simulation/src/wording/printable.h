// An application's texts, keys and values, made short and safe for a timeline.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "rejoin/crdt/value.h"

namespace rejoin::simulation {

// One line without control characters. The middle of a text of more than `bytes_max` becomes "...".
std::string printable(std::string_view text, std::size_t bytes_max);

// As in JSON, except that bytes are shown as b"ab.c" (4 bytes), with a dot for each binary one.
std::string printable_value(const Value& value);

inline constexpr std::size_t printed_value_bytes_max = 80;

}  // namespace rejoin::simulation
