// A node's metrics as numbers.
#pragma once

#include <map>
#include <sstream>
#include <string>

#include "rejoin/node/node.h"

namespace rejoin::node {

// Of each sample ("name" or "name{labels}") its value.
inline std::map<std::string, double> samples(const Node& node) {
  std::map<std::string, double> all;
  std::istringstream text(node.metrics());
  for (std::string line; std::getline(text, line);) {
    if (line.starts_with("#")) continue;
    const std::size_t space = line.rfind(' ');
    all[line.substr(0, space)] = std::stod(line.substr(space + 1));
  }
  return all;
}

}  // namespace rejoin::node
