// The part of a node's health that its listeners report.
#pragma once

#include <string>
#include <vector>

namespace rejoin::node {

struct ListenerHealth {
  std::vector<std::string> problems;
  std::vector<std::string> remarks;
};

}  // namespace rejoin::node
