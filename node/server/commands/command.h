// Each command is declared once, next to the function that runs it. Validation, access checks, the
// OpenAPI description and the command `commands` all read these declarations.
#pragma once

#include <string>
#include <vector>

#include "server/state/request.h"

namespace rejoin::node {

// What a command needs of an access rule. A space that the request names must be in the rule too.
enum class Needs {
  token,  // any
  read,   // these three: at all places that the request names (places.h)
  write,
  operate,
  everything,  // to operate, in all spaces and paths
  owner,       // no rule will do
};
inline Permission permission_for(Needs needs) {
  if (needs <= Needs::read) return Permission::read;
  return needs == Needs::write ? Permission::write : Permission::operate;
}

struct Command {
  std::string_view name;
  Needs needs;
  const char* does;
  Shape request;
  Shape response;             // apart from "ok"
  Response (*run)(Request&);  // may throw RequestError

  const Field* takes(std::string_view field) const { return request.find(field); }
  bool only_reads() const {
    return needs <= Needs::read || name == "devices" || name == "held" || name == "status" ||
           name == "attachment_devices" || name == "wait_members" ||
           (needs == Needs::operate && request.fields().empty());
  }
};

// Makes a command of a function that may block.
template <nlohmann::json (*run)(Request&)>
Response blocking(Request& request) {
  request.session.is_large = true;
  return request.session.connection.on_pool([&request] { return run(request); });
}

// Groups of fields that several commands have.
namespace declared {
inline const std::string path = "space: text, path: path = '/', ";
inline const std::string limit = "limit: integer = 100, ";
inline const std::string space_page =
    "prefix: text = '', after?: text, limit: integer = 1000, awake: boolean = false";
inline const std::string timeout = "timeout_ms: integer = 10000, ";
inline const std::string commit = "author: text = '', note: text = '', wait?: safety, " + timeout;
inline const std::string committed = "dot: dot | null, token: token, ";
}  // namespace declared

std::vector<Command> node_commands();
std::vector<Command> access_commands();
std::vector<Command> space_commands();
std::vector<Command> device_commands();
std::vector<Command> recovery_commands();
std::vector<Command> attachment_commands();
std::vector<Command> read_commands();
std::vector<Command> write_commands();
std::vector<Command> history_commands();
std::vector<Command> undo_commands();
std::vector<Command> search_commands();
std::vector<Command> thread_commands();
Command feed_command();
Command sessions_command();
Command branches_command();
Command writers_command();

// The number of devices in each state that occurs.
nlohmann::json device_summary(const std::vector<DeviceStatus>& devices);

}  // namespace rejoin::node
