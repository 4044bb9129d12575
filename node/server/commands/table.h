// The commands of a node, in one table for every door: what each takes, what it answers, and what
// does it. Doors read requests by it, and the command `commands` gives it to programs that make
// their own functions of it.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

#include "doors/requests/json_fields.h"
#include "rejoin/crdt/result.h"
#include "rejoin/node/node.h"

namespace rejoin::node {

class Runtime;
struct AdminSession;

struct CommandField {
  const char* name;
  const char* kind;  // of value: a word of docs/reference/commands.md
  bool is_needed = true;
  nlohmann::json otherwise = nullptr;  // null: nothing stands in its place
};

// Of an access rule. A space that the request names must be the rule's as well.
enum class Needs {
  token,  // any
  read,   // these three: at all places that the request names (access/places.h)
  write,
  operate,
  everything,  // to operate, in all spaces and paths
  owner,       // no rule will do
};
Permission permission_for(Needs needs);

struct Command {
  const char* name;
  Needs needs;
  const char* does;
  std::vector<CommandField> fields;
  const char* answers;  // the names of what is beside "ok"
  Result<nlohmann::json> (*run)(Runtime&, JsonFields&, AdminSession&);
  nlohmann::json defaults = nlohmann::json::object();  // of `fields`

  const CommandField* takes(std::string_view field) const;  // null where it does not
  bool only_reads() const;
};

const std::vector<Command>& command_table();
// Null where there is none.
const Command* find_command(std::string_view name);

}  // namespace rejoin::node
