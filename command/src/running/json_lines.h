// Recognizes JSON Lines, so that a command that expects one JSON value can name the mistake.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "rejoin/crdt/json.h"

namespace rejoin::command {

// Whether the first line is a whole object or array, and the next line begins another.
inline bool is_json_lines(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto begins_container = [&](std::size_t at) {
    return at < text.size() && (text[at] == '{' || text[at] == '[');
  };
  const std::size_t begin = text.find_first_not_of(blanks);
  const std::size_t end = text.find('\n', begin);
  return begins_container(begin) && begins_container(text.find_first_not_of(blanks, end)) &&
         parse_json(text.substr(begin, end - begin)).ok();
}

}  // namespace rejoin::command
