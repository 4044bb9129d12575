#include "rejoin/crdt/hex.h"

namespace rejoin {
namespace {

int hex_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

std::string to_hex(std::string_view bytes, std::string_view digits) {
  std::string text(bytes.size() * 2, '0');
  char* out = text.data();
  for (const char byte : bytes) {
    *out++ = digits[static_cast<std::uint8_t>(byte) >> 4];
    *out++ = digits[static_cast<std::uint8_t>(byte) & 15];
  }
  return text;
}

std::string to_hex(std::span<const std::uint8_t> bytes) {
  return to_hex(std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
}

bool from_hex(std::string_view hex, std::span<std::uint8_t> bytes) {
  if (hex.size() != 2 * bytes.size()) return false;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const int high = hex_value(hex[2 * i]);
    const int low = hex_value(hex[2 * i + 1]);
    if (high < 0 || low < 0) return false;
    bytes[i] = static_cast<std::uint8_t>(high << 4 | low);
  }
  return true;
}

std::string hex_escaped(std::string_view text, std::string_view kept, char escape) {
  std::string out;
  for (const char c : text) {
    const bool is_kept = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                         (c >= '0' && c <= '9') || kept.find(c) != std::string_view::npos;
    out += is_kept ? std::string(1, c) : escape + to_hex({&c, 1}, upper_hex);
  }
  return out;
}

}  // namespace rejoin
