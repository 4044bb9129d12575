// The patterns of KEYS, SCAN and PSUBSCRIBE.
#pragma once

#include <string_view>

namespace rejoin::node::redis {

// Fails the command if a pattern or a channel's name is so long that matching could take long.
void check_glob_operand(std::string_view text);
// Supports *, ?, [a-c], [^a] and backslash escapes. O(pattern * text) at worst. It checks the
// length of the pattern.
bool matches_glob(std::string_view pattern, std::string_view text);
// The start of the pattern, up to its first special character.
std::string_view literal_prefix(std::string_view pattern);

}  // namespace rejoin::node::redis
