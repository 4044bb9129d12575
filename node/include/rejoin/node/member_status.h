// What a node knows about a member of its cluster.
#pragma once

#include <string>

#include "rejoin/transport/life.h"

namespace rejoin::node {

struct MemberStatus {
  std::string name;
  std::string endpoint;
  std::string region;  // empty: it says none
  bool leaf = false;
  bool neighbour = false;
  transport::Life life = transport::Life::alive;
  // False, and `life` says nothing, of one that is no peer where there is no overlay.
  bool is_watched = true;
};

}  // namespace rejoin::node
