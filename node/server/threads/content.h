// Reads decoded values of any shape. A part that is missing or has another type is empty.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "server/requests/fields.h"

namespace rejoin::node::threads {

const nlohmann::json& element_of(const nlohmann::json& array, std::size_t index);
const nlohmann::json::array_t& elements_of(const nlohmann::json& array);
const std::string& string_of(const nlohmann::json& value);
inline const std::string& string_in(const nlohmann::json& object, std::string_view key) {
  return string_of(member_of(object, key));
}
// The first of two members that is not null.
const nlohmann::json& either_member(const nlohmann::json& object, std::string_view first,
                                    std::string_view second);

// A string as it is, null as nothing, and any other value as JSON.
std::string display_text(const nlohmann::json& value);
// The text of a message's content: a string, a content block, or an array of them. A block without
// text appears as its type. Blocks of tool calls and results are left to the caller.
std::string content_text(const nlohmann::json& content);
void append_line(std::string& text, std::string_view line);

// Of an ISO 8601 timestamp in UTC, or of seconds since the Unix epoch. 0 for any other value.
std::int64_t time_ms_of(const nlohmann::json& time);

}  // namespace rejoin::node::threads
