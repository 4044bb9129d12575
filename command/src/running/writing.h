// What the sub-commands that write at a path of a running node have in common.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "running_space.h"

namespace rejoin::command {

struct Writing {
  RunningSpace place;
  std::string author = "operator";
  std::string note;
  bool as_json = false;
  bool yes = false;
  bool defaults = false;

  // --author, --note and --json. `this` must live as long as the command.
  void add_options(CLI::App& command);
  void add_defaults(CLI::App& command);  // --defaults
  void add_yes(CLI::App& command);       // --yes, for those that can replace a whole space
  // Applies an operation of docs/reference/commands.md at the place and waits until it is on the
  // disk. Where it `replaces` all of a space, that takes --yes or a person's confirmation. Gives
  // the exit code.
  int write(nlohmann::json operation, bool replaces) const;
  // The same of several operations, each with its path, in a space that was found by `request`.
  int commit(node::AdminClient& client, const std::string& space,
             const nlohmann::json& operations) const;
};

}  // namespace rejoin::command
