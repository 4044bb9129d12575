#include "rejoin/node/text_file.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "rejoin/crdt/value.h"

namespace rejoin::node {
namespace {

constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";

enum class Utf16 { no, little_endian, big_endian };

// By its mark, or by the zero byte that an ASCII character, with which all our files begin, has.
Utf16 utf16_of(std::string_view text) {
  if (text.size() < 2 || text.size() % 2 != 0) return Utf16::no;
  if (text.starts_with("\xFF\xFE") || (text[0] != 0 && text[1] == 0)) return Utf16::little_endian;
  if (text.starts_with("\xFE\xFF") || (text[0] == 0 && text[1] != 0)) return Utf16::big_endian;
  return Utf16::no;
}

void append_code_point(std::string& out, std::uint32_t code) {
  if (code < 0x80) {
    out += static_cast<char>(code);
    return;
  }
  const int further = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr std::array<std::uint32_t, 4> first = {0, 0xC0, 0xE0, 0xF0};
  out += static_cast<char>(first[static_cast<std::size_t>(further)] | code >> 6 * further);
  for (int i = further - 1; i >= 0; --i) out += static_cast<char>(0x80 | (code >> 6 * i & 0x3F));
}

// A half of a pair without the other becomes bytes that are no UTF-8.
std::string from_utf16(std::string_view text, Utf16 order) {
  const auto unit = [&](std::size_t at) {
    const auto low = static_cast<unsigned char>(text[at + (order == Utf16::big_endian)]);
    const auto high = static_cast<unsigned char>(text[at + (order == Utf16::little_endian)]);
    return static_cast<std::uint32_t>(high << 8 | low);
  };
  std::string out;
  out.reserve(text.size() / 2);
  for (std::size_t at = unit(0) == 0xFEFF ? 2 : 0; at + 2 <= text.size(); at += 2) {
    std::uint32_t code = unit(at);
    const bool is_pair = code >> 10 == 0x36 && at + 4 <= text.size() && unit(at + 2) >> 10 == 0x37;
    if (is_pair) {
      at += 2;
      code = 0x10000 + ((code & 0x3FF) << 10 | (unit(at) & 0x3FF));
    }
    append_code_point(out, code);
  }
  return out;
}

Error not_utf8(std::string_view text, const std::string& source) {
  std::size_t line = 1;
  while (true) {  // a line end is never within a character
    const std::size_t end = std::min(text.find('\n'), text.size());
    if (!is_valid_utf8(text.substr(0, end)) || end == text.size()) break;
    text.remove_prefix(end + 1);
    ++line;
  }
  return make_error(ErrorCode::malformed,
                    "is not UTF-8. Save it as UTF-8, or convert it from a Windows code page with "
                    "`iconv -f WINDOWS-1252 -t UTF-8`",
                    source + ":" + std::to_string(line));
}

}  // namespace

Result<std::string> to_utf8(std::string text, const std::string& source) {
  if (text.starts_with(utf8_mark)) text.erase(0, utf8_mark.size());
  if (const Utf16 order = utf16_of(text); order != Utf16::no) text = from_utf16(text, order);
  if (!is_valid_utf8(text)) return not_utf8(text, source);
  if (text.find('\n') == std::string::npos) std::ranges::replace(text, '\r', '\n');
  return text;
}

Result<std::string> read_text(const std::string& path, std::size_t bytes_max) {
  auto bytes = read_input(path, bytes_max);
  return bytes ? to_utf8(*std::move(bytes), path) : bytes;
}

std::string accents_hint(const std::string& name) {
  const bool is_ascii = std::ranges::none_of(name, [](char c) { return (c & 0x80) != 0; });
  return is_ascii ? ""
                  : "; if it looks identical, its accents use a different Unicode normalization: "
                    "copy and paste the name";
}

std::string with_home(const std::string& path) {
  const char* home = std::getenv("HOME");
  std::error_code unknown;
  const bool is_meant =
      path.starts_with("~/") && home != nullptr && !std::filesystem::exists(path, unknown);
  return is_meant ? home + path.substr(1) : path;
}

}  // namespace rejoin::node
