#include "rejoin/node/plain_text.h"

#include <algorithm>
#include <cstddef>

#include "rejoin/crdt/hex.h"
#include "rejoin/crdt/value.h"

namespace rejoin::node {
namespace {

// Bytes of the character that begins here; 0 where none does.
std::size_t character_bytes(std::string_view text) {
  for (std::size_t bytes = 1; bytes <= std::min<std::size_t>(4, text.size()); ++bytes) {
    if (is_valid_utf8(text.substr(0, bytes))) return bytes;
  }
  return 0;
}

// Of a character that steers a terminal; 0 of any other.
unsigned steering_code(std::string_view character) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(character[i]); };
  if (character.size() == 1) return byte(0) < 0x20 || byte(0) == 0x7F ? byte(0) : 0;
  if (character.size() == 2) return byte(0) == 0xC2 && byte(1) < 0xA0 ? byte(1) : 0;  // C1
  if (character.size() != 3 || byte(0) != 0xE2) return 0;
  const unsigned code = 0x2000u | (byte(1) & 0x3Fu) << 6 | (byte(2) & 0x3Fu);
  const bool turns = (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
  return turns || code == 0x2028 || code == 0x2029 ? code : 0;
}

void append_escape(std::string& out, unsigned code) {
  if (code == '\n') {
    out += "\\n";
  } else if (code == '\t') {
    out += "\\t";
  } else if (code == '\r') {
    out += "\\r";
  } else {
    out += "\\u";
    for (int shift = 12; shift >= 0; shift -= 4) out += lower_hex[code >> shift & 15];
  }
}

std::string escape_steering(std::string_view text, std::string_view kept) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const auto special =
        std::ranges::find_if(text, [](char c) { return (c & 0x80) != 0 || c < 0x20 || c == 0x7F; });
    const auto plain = static_cast<std::size_t>(special - text.begin());
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) break;
    const std::size_t bytes = character_bytes(text);
    const std::string_view character = text.substr(0, std::max<std::size_t>(1, bytes));
    const unsigned code = bytes == 0 ? 0 : steering_code(character);
    if (bytes == 0) {
      out += "\xEF\xBF\xBD";
    } else if (code == 0 && character[0] != '\0') {
      out += character;
    } else if (bytes == 1 && kept.find(character[0]) != std::string_view::npos) {
      out += character;
    } else {
      append_escape(out, code);
    }
    text.remove_prefix(character.size());
  }
  return out;
}

}  // namespace

std::string plain_text(std::string_view text) { return escape_steering(text, ""); }

std::string plain_lines(std::string_view text) { return escape_steering(text, "\n\t"); }

}  // namespace rejoin::node
