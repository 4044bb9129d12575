// Answers as text, at the speed of a copy where their strings need no escapes.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace rejoin::node {

// How many of the first bytes are no quote, backslash or control character.
std::size_t unescaped_bytes(std::string_view text);
// Appends what json_text() gives.
void append_json(std::string& line, const nlohmann::json& json);

}  // namespace rejoin::node
