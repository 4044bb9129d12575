// The spaces that a scrape or a health check examines. Their number is bounded.
#pragma once

#include <vector>

#include "rejoin/api/space_status.h"

namespace rejoin::node {

class Runtime;

struct MonitoredSpaces {
  std::vector<SpaceStatus> spaces;
  // False on a node with many spaces. Then `spaces` has only the awake ones, and the dormant ones
  // that the configuration lists.
  bool is_complete = false;
};

MonitoredSpaces monitored_spaces(Runtime& runtime);

}  // namespace rejoin::node
