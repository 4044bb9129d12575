// The options of `rejoin node` that configure the node.
#pragma once

#include <string>
#include <vector>

#include "rejoin/node/config_sources.h"

// NOLINTNEXTLINE(readability-identifier-naming): CLI11's name
namespace CLI {
class App;
}

namespace rejoin::command {

class ConfigFlags {
 public:
  // Adds --config, --set and a flag for each key. `this` must live as long as the command.
  void add_options(CLI::App& command);
  node::ConfigSources sources() const;

 private:
  std::string file_;
  bool ignores_variables_ = false;
  std::vector<node::ConfigSources::Setting> settings_;  // in the order of the command line
};

}  // namespace rejoin::command
