// Bytes as hexadecimal digits.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace rejoin {

inline constexpr std::string_view lower_hex = "0123456789abcdef";
inline constexpr std::string_view upper_hex = "0123456789ABCDEF";

std::string to_hex(std::string_view bytes, std::string_view digits = lower_hex);
std::string to_hex(std::span<const std::uint8_t> bytes);
// Accepts both cases. Returns false unless `hex` has exactly two digits for each byte.
bool from_hex(std::string_view hex, std::span<std::uint8_t> bytes);

// Replaces every byte except ASCII letters, digits and `kept` by `escape` and two upper-case
// digits. The defaults give the percent-encoding of URLs.
std::string hex_escaped(std::string_view text, std::string_view kept = "-._~", char escape = '%');

}  // namespace rejoin
