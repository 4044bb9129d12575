#include "server/commands/table.h"

#include <algorithm>

#include "server/operations/table.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

json describe_fields(const Shape& shape) {
  json all = json::array();
  for (const Field& field : shape.fields()) {
    all.push_back({{"name", field.name}, {"kind", field.kind}, {"needed", field.is_needed}});
    if (!field.otherwise.is_null()) all.back()["otherwise"] = field.otherwise;
  }
  return all;
}

Response describe_commands(Request&) {
  json all;
  for (const Command& command : command_table()) {
    std::string answers;
    for (const Field& field : command.response.fields())
      answers.append(answers.empty() ? "" : ", ") += field.name;
    all["commands"].push_back({{"command", command.name},
                               {"does", command.does},
                               {"fields", describe_fields(command.request)},
                               {"answers", answers}});
  }
  for (const Operation& operation : operation_table()) {
    all["operations"].push_back(
        {{"op", operation.name}, {"fields", describe_fields(operation.fields)}});
  }
  return all;
}

}  // namespace

const std::vector<Command>& command_table() {
  static const std::vector<Command> table = [] {
    std::vector<Command> all{feed_command(), sessions_command(), branches_command(),
                             writers_command()};
    all.push_back({"commands", Needs::token, "List all commands and operations, with their fields",
                   "",
                   "commands: [{command: text, does: text, fields: [field], answers: text}], "
                   "operations: [{op: text, fields: [field]}]",
                   describe_commands});
    for (const auto group : {node_commands, access_commands, space_commands, device_commands,
                             recovery_commands, attachment_commands, read_commands, write_commands,
                             history_commands, undo_commands, search_commands, thread_commands}) {
      std::ranges::move(group(), std::back_inserter(all));
    }
    std::ranges::sort(all, {}, &Command::name);
    return all;
  }();
  return table;
}

const Command* find_command(std::string_view name) {
  const auto found = std::ranges::find(command_table(), name, &Command::name);
  return found == command_table().end() ? nullptr : &*found;
}

}  // namespace rejoin::node
