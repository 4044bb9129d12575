// The bytes that a JSON string cannot contain as they are.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace rejoin {

// The characters that have a two-character escape, and the letters that stand for them.
inline constexpr std::string_view escaped_characters = "\"\\\b\f\n\r\t/";
inline constexpr std::string_view escape_letters = "\"\\bfnrt/";

// Counts the bytes before the first quote, backslash or control character.
inline std::size_t unescaped_bytes(std::string_view text) {
  const auto is_escaped = [&](std::size_t i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    return static_cast<unsigned char>(int{byte < ' '} | int{byte == '"'} | int{byte == '\\'});
  };
  constexpr std::size_t block = 64;  // has no branch, so that compilers vectorise it
  constexpr std::uint64_t ones = 0x0101010101010101;
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= text.size();) {
    // A borrow can mark a byte wrongly, but only above a correct mark.
    std::memcpy(&word, text.data() + at, sizeof word);
    const std::uint64_t borrows =
        (word - ones * ' ') | ((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones);
    if (const std::uint64_t marks = borrows & ~word & ones * 0x80; marks != 0) {
      if (std::endian::native != std::endian::little) break;
      return at + static_cast<std::size_t>(std::countr_zero(marks)) / 8;
    }
    at += sizeof word;
    if (at != block) continue;
    for (; at + block <= text.size(); at += block) {  // the run is long
      unsigned char any = 0;
      for (std::size_t i = 0; i < block; ++i) any |= is_escaped(at + i);
      if (any != 0) break;
    }
  }
  while (at < text.size() && is_escaped(at) == 0) ++at;
  return at;
}

}  // namespace rejoin
