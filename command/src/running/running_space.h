// A space of a running node, and a place in it, as sub-commands are told them.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "running_node.h"

namespace CLI {
class Option;
}

namespace rejoin::command {

// How names with '/', ':' and '%' are written, for the help of sub-commands that take a path.
extern const char* const names_help;

struct RunningSpace {
  RunningNode node;
  std::string space;  // empty: the only one
  std::string path = "/";

  // --space and what RunningNode has. `this` must live as long as the command.
  void add_space_options(CLI::App& command);
  // The same, and PATH.
  CLI::Option* add_options(CLI::App& command);
  // Completes a request by the space, and by the path as exact_path() gives it where there is a
  // field "path". `invalid_argument` names the spaces when one must be chosen.
  Result<nlohmann::json> request(node::AdminClient& client, nlohmann::json request) const;
  // The same for a command that writes. Only reads may ignore a trailing slash: it is usually an
  // empty variable, as in /users/$id, and the parent would take the write.
  Result<nlohmann::json> write_request(node::AdminClient& client, nlohmann::json fields) const;
};

}  // namespace rejoin::command
