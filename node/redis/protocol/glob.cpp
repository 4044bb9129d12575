#include "redis/protocol/glob.h"

#include <algorithm>

#include "redis/protocol/command_error.h"

namespace rejoin::node::redis {
namespace {

// `at` is behind the opening bracket, and is moved behind the closing one.
bool matches_class(std::string_view pattern, std::size_t& at, char character) {
  const bool is_negated = at < pattern.size() && pattern[at] == '^';
  if (is_negated) ++at;
  const auto byte = [](char c) { return static_cast<unsigned char>(c); };
  bool is_member = false;
  while (at < pattern.size() && pattern[at] != ']') {
    const bool is_escaped = pattern[at] == '\\' && at + 1 < pattern.size();
    if (is_escaped) ++at;
    const unsigned char first = byte(pattern[at]);
    if (!is_escaped && at + 2 < pattern.size() && pattern[at + 1] == '-') at += 2;
    const unsigned char last = byte(pattern[at++]);
    is_member |=
        std::min(first, last) <= byte(character) && byte(character) <= std::max(first, last);
  }
  at = std::min(at + 1, pattern.size());
  return is_member != is_negated;
}

// Moves `at` behind one element of the pattern, which is not a star.
bool matches_element(std::string_view pattern, std::size_t& at, char character) {
  const char element = pattern[at++];
  if (element == '?') return true;
  if (element == '[') return matches_class(pattern, at, character);
  if (element == '\\' && at < pattern.size()) return pattern[at++] == character;
  return element == character;
}

}  // namespace

void check_glob_operand(std::string_view text) {
  constexpr std::size_t bytes_max = 4096;
  if (text.size() > bytes_max) fail("ERR a pattern or channel may have at most 4096 bytes");
}

// Only the last star ever needs to take more, so there is no exponential backtracking.
bool matches_glob(std::string_view pattern, std::string_view text) {
  check_glob_operand(pattern);
  std::size_t at = 0;
  std::size_t behind_star = std::string_view::npos;
  std::size_t star_ends = 0;
  for (std::size_t next = 0; next < text.size();) {
    if (at < pattern.size() && pattern[at] == '*') {
      behind_star = ++at;
      if (behind_star == pattern.size()) return true;
      star_ends = next;
    } else if (at < pattern.size() && matches_element(pattern, at, text[next])) {
      ++next;
    } else if (behind_star == std::string_view::npos) {
      return false;
    } else {
      at = behind_star;
      next = ++star_ends;
    }
  }
  return pattern.find_first_not_of('*', at) == std::string_view::npos;
}

std::string_view literal_prefix(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

}  // namespace rejoin::node::redis
