// The patterns of KEYS, SCAN and PSUBSCRIBE.
#pragma once

#include <string_view>

namespace rejoin::node::redis {

// Supports *, ?, [a-c], [^a] and backslash escapes. O(pattern * text) at worst.
bool matches_glob(std::string_view pattern, std::string_view text);
// The start of the pattern, up to its first special character.
std::string_view literal_prefix(std::string_view pattern);

}  // namespace rejoin::node::redis
