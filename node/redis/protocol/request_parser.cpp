#include "redis/protocol/request_parser.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "redis/protocol/command_error.h"
#include "redis/protocol/numbers.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t inline_bytes_max = 64U << 10;
constexpr std::size_t length_line_bytes_max = 23;  // a type, 20 characters and CRLF

[[noreturn]] void fail_protocol(const std::string& what) { fail("ERR Protocol error: " + what); }

[[noreturn]] void fail_limit(const std::string& what, std::size_t limit, const char* unit) {
  fail_protocol(what + "; the limit is " + std::to_string(limit) + unit);
}

// Reads a line such as "$5\r\n", and moves `at` behind it. Returns nothing if it is incomplete.
std::optional<std::int64_t> read_length(std::string_view input, std::size_t& at,
                                        const char* invalid) {
  const std::string_view line = input.substr(at, length_line_bytes_max);
  std::size_t end = 1;
  while (end + 1 < line.size() && line[end] != '\r') ++end;
  if (end + 1 >= line.size()) {
    if (line.size() == length_line_bytes_max) fail_protocol(invalid);
    return std::nullopt;
  }
  const std::optional<std::int64_t> length = parse_integer(line.substr(1, end - 1));
  if (!length || line[end + 1] != '\n') fail_protocol(invalid);
  at += end + 2;
  return length;
}

bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// `rest` starts behind a backslash in double quotes. Returns the byte, and the length of its
// escape.
std::pair<char, std::size_t> read_escape(std::string_view rest) {
  if (unsigned char byte = 0;
      rest.size() >= 3 && rest[0] == 'x' &&
      std::from_chars(rest.data() + 1, rest.data() + 3, byte, 16).ptr == rest.data() + 3) {
    return {static_cast<char>(byte), 3};
  }
  const std::size_t named = std::string_view("nrtba").find(rest[0]);
  return {named == std::string_view::npos ? rest[0] : "\n\r\t\b\a"[named], 1};
}

// Reads the word at `at`, and writes it without its quotes to the same place.
std::string_view read_inline_word(std::span<char> line, std::size_t& at) {
  char* const begin = line.data() + at;
  char* out = begin;
  while (at < line.size() && !is_blank(line[at]) && line[at] != '"' && line[at] != '\'') {
    *out++ = line[at++];
  }
  if (at == line.size() || is_blank(line[at])) return {begin, out};

  const char quote = line[at++];
  while (at < line.size() && line[at] != quote) {
    char byte = line[at++];
    if (byte == '\\' && at < line.size() && (quote == '"' || line[at] == quote)) {
      const auto [meant, length] = read_escape({line.data() + at, line.size() - at});
      byte = meant;
      at += length;
    }
    *out++ = byte;
  }
  ++at;  // the closing quote
  if (at > line.size() || (at < line.size() && !is_blank(line[at]))) {
    fail_protocol("unbalanced quotes in request");
  }
  return {begin, out};
}

std::size_t read_inline(std::span<char> input, const RequestLimits& limits,
                        std::vector<std::string_view>& words) {
  const std::size_t bytes_max =
      std::min({inline_bytes_max, limits.bytes_max, limits.word_bytes_max});
  const std::size_t end =
      std::string_view(input.data(), std::min(input.size(), bytes_max)).find('\n');
  if (end == std::string_view::npos) {
    if (input.size() >= bytes_max) fail_limit("too big inline request", bytes_max, " bytes");
    return 0;
  }
  for (std::size_t at = 0, count = 0; at < end; ++at) {
    if (is_blank(input[at])) continue;
    if (++count > limits.words_max) fail_limit("too many words", limits.words_max, "");
    words.push_back(read_inline_word(input.first(end), at));
  }
  return end + 1;
}

}  // namespace

bool RequestParser::read_array(std::string_view input, const RequestLimits& limits,
                               std::vector<std::string_view>* words) {
  if (position_ == 0) {
    constexpr const char* invalid = "invalid multibulk length";
    const std::optional<std::int64_t> count = read_length(input, position_, invalid);
    if (!count) return false;
    if (std::cmp_greater(*count, limits.words_max)) fail_limit(invalid, limits.words_max, "");
    words_left_ = static_cast<std::size_t>(std::max<std::int64_t>(*count, 0));
  }
  for (; words_left_ > 0; --words_left_) {
    constexpr const char* invalid = "invalid bulk length";
    std::size_t at = position_;
    if (at == input.size()) return false;
    if (input[at] != '$') fail_protocol(std::string("expected '$', got '") + input[at] + "'");
    const std::optional<std::int64_t> length = read_length(input, at, invalid);
    if (!length) return false;
    if (*length < 0) fail_protocol(invalid);
    const auto size = static_cast<std::size_t>(*length);
    if (size > limits.word_bytes_max) fail_limit(invalid, limits.word_bytes_max, " bytes");
    const std::size_t end = at + size + 2;
    if (end > limits.bytes_max) fail_limit("too big request", limits.bytes_max, " bytes");
    if (end > input.size()) return false;
    if (input[end - 2] != '\r' || input[end - 1] != '\n') fail_protocol(invalid);
    if (words != nullptr) words->push_back(input.substr(at, size));
    position_ = end;
  }
  return true;
}

std::size_t RequestParser::parse(std::span<char> input, const RequestLimits& limits,
                                 std::vector<std::string_view>& words) {
  if (input.empty()) return 0;
  if (input.front() != '*') return read_inline(input, limits, words);
  const std::string_view text(input.data(), input.size());
  // The input may move until the request is complete, so its words are collected only then.
  if (position_ > 0 && !read_array(text, limits, nullptr)) return 0;
  position_ = 0;
  const std::size_t before = words.size();
  if (read_array(text, limits, &words)) return std::exchange(position_, 0);
  words.resize(before);
  return 0;
}

}  // namespace rejoin::node::redis
