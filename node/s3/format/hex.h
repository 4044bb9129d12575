// Hexadecimal text, for names and URLs.
#pragma once

#include <string>
#include <string_view>

namespace rejoin::node::s3 {

inline std::string to_hex(std::string_view bytes, std::string_view digits = "0123456789abcdef") {
  std::string text;
  for (const char byte : bytes) {
    text += digits[static_cast<unsigned char>(byte) >> 4];
    text += digits[static_cast<unsigned char>(byte) & 15];
  }
  return text;
}

// Replaces every byte except ASCII letters, digits and `kept` by `escape` and two digits.
inline std::string escaped(std::string_view text, char escape, std::string_view kept) {
  std::string out;
  for (const char c : text) {
    const bool is_kept = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                         (c >= '0' && c <= '9') || kept.find(c) != std::string_view::npos;
    out += is_kept ? std::string(1, c) : escape + to_hex({&c, 1}, "0123456789ABCDEF");
  }
  return out;
}

}  // namespace rejoin::node::s3
