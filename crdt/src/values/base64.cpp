#include "rejoin/crdt/base64.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace rejoin {
namespace {

constexpr std::string_view alphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::string_view url_alphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

constexpr std::uint8_t no_base64_digit = 0xFF;
constexpr auto base64_digits = [] {
  std::array<std::uint8_t, 256> digits{};
  digits.fill(no_base64_digit);
  for (std::uint8_t i = 0; i < alphabet.size(); ++i)
    digits[static_cast<std::uint8_t>(alphabet[i])] = i;
  return digits;
}();

std::string encode_in_base64(std::string_view bytes, std::string_view digits, bool is_padded) {
  const auto byte = [&](std::size_t i) -> std::uint32_t {
    return i < bytes.size() ? static_cast<std::uint8_t>(bytes[i]) : 0;
  };
  std::string text((bytes.size() + 2) / 3 * 4, '=');
  char* out = text.data();
  for (std::size_t i = 0; i < bytes.size(); i += 3) {
    const std::uint32_t group = byte(i) << 16 | byte(i + 1) << 8 | byte(i + 2);
    *out++ = digits[group >> 18];
    *out++ = digits[group >> 12 & 63];
    *out++ = digits[group >> 6 & 63];
    *out++ = digits[group & 63];
  }
  const std::size_t padding = (3 - bytes.size() % 3) % 3;
  text.resize(text.size() - padding);
  if (is_padded) text.append(padding, '=');
  return text;
}

}  // namespace

std::string base64_encode(std::string_view bytes) {
  return encode_in_base64(bytes, alphabet, true);
}

std::optional<std::string> base64_decode(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  std::size_t padding = 0;
  while (padding < 2 && padding < text.size() && text[text.size() - 1 - padding] == '=') ++padding;
  std::string bytes(text.size() / 4 * 3, '\0');
  char* out = bytes.data();
  for (std::size_t i = 0; i < text.size(); i += 4) {
    std::uint32_t group = 0;
    for (std::size_t k = i; k < i + 4; ++k) {
      std::size_t digit = 0;
      if (k < text.size() - padding) {
        digit = base64_digits[static_cast<std::uint8_t>(text[k])];
        if (digit == no_base64_digit) return std::nullopt;
      }
      group = group << 6 | static_cast<std::uint32_t>(digit);
    }
    for (int shift = 16; shift >= 0; shift -= 8) *out++ = static_cast<char>(group >> shift & 0xFF);
  }
  // Bits under the padding must be zero, or two texts would mean the same bytes.
  for (std::size_t k = 0; k < padding; ++k) {
    if (bytes.back() != '\0') return std::nullopt;
    bytes.pop_back();
  }
  return bytes;
}

std::string base64url_encode(std::string_view bytes) {
  return encode_in_base64(bytes, url_alphabet, false);
}

std::optional<std::string> base64url_decode(std::string_view text) {
  if (text.find_first_of("+/=") != std::string_view::npos) return std::nullopt;
  std::string padded(text);
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  return base64_decode(padded.append((4 - text.size() % 4) % 4, '='));
}

}  // namespace rejoin
