// How a string or a hash field is stored: as a register, or as a counter once it is incremented.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rejoin/crdt/types/map.h"

namespace rejoin::node::redis {

// A string if the bytes are UTF-8, so that other interfaces show text as text.
Value to_value(std::string_view bytes);
// Numbers and booleans that other interfaces wrote appear as their text.
std::string bytes_of(const Value& value);
std::optional<std::int64_t> integer_of(const Value& value);

// If a name has a register and a counter, the register is shown.
//
// Each write to a float counter also stores the new total in the register, as bytes, unlike any
// other command. The float counter is shown only while the register has such a value, so any write
// to the register replaces it.
struct Scalar {
  enum class Kind : std::uint8_t { plain, counter, float_counter };
  Value value;
  Kind kind = Kind::plain;
};
std::optional<Scalar> read_scalar(const MapView& map, std::string_view name);

// In these, `before` is what read_scalar() returns.
Status write_scalar(MapRef map, std::string_view name, const std::optional<Scalar>& before,
                    std::string_view bytes);
// `before` must be an integer, and the sum must fit.
Status add_to_scalar(MapRef map, std::string_view name, const std::optional<Scalar>& before,
                     std::int64_t amount);
// Increments the number `before`, so that it becomes `sum`.
Status raise_scalar(MapRef map, std::string_view name, const std::optional<Scalar>& before,
                    std::string_view sum);
Status remove_scalar(MapRef map, std::string_view name);

// These fail the command if the sum does not fit. The second returns it as text.
std::int64_t checked_sum(std::int64_t value, std::int64_t amount);
std::string decimal_sum(long double value, long double amount);

}  // namespace rejoin::node::redis
