// Numbers as Redis reads and writes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rejoin::node::redis {

// Only the canonical form: no spaces, plus sign or leading zeros.
std::optional<std::int64_t> parse_integer(std::string_view text);
// Accepts infinities, but not NaN, spaces, or numbers beyond the range of the type.
std::optional<double> parse_double(std::string_view text);
std::optional<long double> parse_long_double(std::string_view text);

// These fail the command with `error`.
std::int64_t to_integer(std::string_view text,
                        const char* error = "ERR value is not an integer or out of range");
double to_double(std::string_view text, const char* error = "ERR value is not a valid float");

// With 17 significant digits, or "inf" and "-inf".
std::string format_double(double value);
// With at most 17 decimals and no exponent, as INCRBYFLOAT stores it.
std::string format_decimal(long double value);

}  // namespace rejoin::node::redis
