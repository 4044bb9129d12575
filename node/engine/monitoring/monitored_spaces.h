// The spaces that a scrape or a health check examines. Their number is bounded.
#pragma once

#include <vector>

#include "rejoin/api/space_status.h"

namespace rejoin::node {

class Runtime;

// All spaces or, if there are many, the awake ones and those that the configuration lists.
std::vector<SpaceStatus> monitored_spaces(Runtime& runtime);

}  // namespace rejoin::node
