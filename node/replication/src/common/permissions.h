// The part of rejoin/node/devices.h that only the protocol uses.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rejoin::node {

// No pattern matches a space with the reserved prefix.
bool any_pattern_matches(const std::vector<std::string>& patterns, std::string_view space);

}  // namespace rejoin::node
