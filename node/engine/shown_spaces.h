// The spaces that a node lists for its users: all but most of its own.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/core.h"

namespace rejoin::node {

Result<std::vector<std::string>> shown_spaces_after(const Core& core, const std::string& after,
                                                    std::size_t count);
std::vector<std::string> shown_awake_spaces(const Core& core);
std::size_t shown_awake_count(const Core& core);

}  // namespace rejoin::node
