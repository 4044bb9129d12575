// How a string or a hash field is stored: as a register, to which increments add counters.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "host/names.h"

namespace rejoin::node::redis {

// A string if the bytes are UTF-8, so that other interfaces show text as text.
Value to_value(std::string_view bytes);
// Numbers and booleans that other interfaces wrote appear as their text.
std::string bytes_of(const Value& value);
std::optional<std::int64_t> integer_of(const Value& value);

// In these, `before` is what find_named() returns.
Status write_scalar(MapRef map, std::string_view name, const NamedValue& before,
                    std::string_view bytes);
// `before` must be an integer, and the sum must fit.
Status add_to_scalar(MapRef map, std::string_view name, const NamedValue& before,
                     std::int64_t amount);
// Increments the number `before`, so that it becomes `sum`.
Status raise_scalar(MapRef map, std::string_view name, const NamedValue& before,
                    std::string_view sum);

// These fail the command if the sum does not fit. The second returns it as text.
std::int64_t checked_sum(std::int64_t value, std::int64_t amount);
std::string decimal_sum(long double value, long double amount);

}  // namespace rejoin::node::redis
