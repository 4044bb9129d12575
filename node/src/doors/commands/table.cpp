#include "doors/commands/table.h"

#include <algorithm>
#include <string>

#include "doors/commands/admin_history.h"
#include "doors/commands/admin_node.h"
#include "doors/commands/admin_spaces.h"
#include "doors/commands/admin_values.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

template <auto answer>
Result<json> plain(Runtime& runtime, JsonFields& fields, AdminSession&) {
  return answer(runtime, fields);
}

// A command of admin_history.h, of the space that the request names.
template <auto answer>
Result<json> look_back(Runtime& runtime, JsonFields& fields, AdminSession&) {
  const std::string space = open_space_of(runtime, fields);
  return answer(runtime, space, fields);
}

// For programs that make their own functions of the table.
Result<json> answer_commands(Runtime&, JsonFields& fields, AdminSession&) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  json all = json::array();
  for (const Command& command : command_table()) {
    json takes = json::array();
    for (const CommandField& field : command.fields) {
      json one{{"name", field.name}, {"kind", field.kind}, {"needed", field.is_needed}};
      if (!field.otherwise.is_null()) one["otherwise"] = field.otherwise;
      takes.push_back(std::move(one));
    }
    all.push_back(
        {{"command", command.name}, {"fields", std::move(takes)}, {"answers", command.answers}});
  }
  return json{{"commands", std::move(all)}};
}

// ---- Fields that several commands take ----

CommandField optional(const char* name, const char* kind, json otherwise = nullptr) {
  return {name, kind, false, std::move(otherwise)};
}

const CommandField space{"space", "text"};
const CommandField path = optional("path", "path", "/");
const CommandField author = optional("author", "text", "");
const CommandField note = optional("note", "text", "");
const CommandField limit = optional("limit", "integer", 100);
const CommandField timeout = optional("timeout_ms", "integer", timeout_ms_default);
const CommandField wait = optional("wait", "safety");

std::vector<Command> make_table() {
  std::vector<Command> table{
      {"watch", {space, path, optional("values", "boolean", true)}, "", answer_watch},
      {"hold_files", {}, "name, cluster, version, directory, files, ephemeral", answer_hold_files},

      {"status",
       {},
       "name, cluster, version, pid, listen, directory, metrics, set_aside_store, storage_error, "
       "storage, wrong_clocks, repaired_clocks, links_down, keys_unchecked, refused, spaces, "
       "spaces_elsewhere, counters, traffic",
       plain<answer_status>},
      {"traffic", {}, "a count of each kind", plain<answer_traffic>},
      {"metrics", {}, "text", plain<answer_metrics>},
      {"health", {}, "healthy, reasons, remarks", plain<answer_health>},
      {"hello", {}, "protocol, version, name, pid, time_ms", plain<answer_hello>},
      {"commands", {}, "commands", answer_commands},
      {"stop", {}, "", plain<answer_stop>},
      {"link", {{"peer", "text"}, {"up", "boolean"}}, "", plain<answer_link>},
      {"connect", {{"peer", "text"}, {"endpoint", "text"}}, "", plain<answer_connect>},
      {"members", {}, "all_members, members", plain<answer_members>},
      {"best_node",
       {{"session", "text"}, optional("region", "text")},
       "nodes",
       plain<answer_best_node>},
      {"remove_member", {{"member", "text"}, author}, "", plain<answer_remove_member>},

      {"open",
       {space, optional("durable", "boolean", true), optional("history", "text"),
        optional("history_days", "integer"), optional("history_bytes", "integer")},
       "",
       plain<answer_open>},
      {"spaces", {}, "spaces", plain<answer_spaces>},
      {"children",
       {space, path, optional("prefix", "text", ""), optional("after", "text")},
       "children, more",
       plain<answer_children>},
      {"export", {space, path}, "json", plain<answer_export>},
      {"read",
       {space, {"paths", "queries"}, optional("after", "token"), timeout},
       "results, token",
       plain<answer_read>},
      {"apply",
       {space,
        {"ops", "operations"},
        optional("if", "conditions"),
        optional("once", "call"),
        author,
        note,
        optional("after", "token"),
        optional("defaults", "boolean", false),
        wait,
        timeout},
       "dot, token, results, repeated",
       plain<answer_apply>},
      {"revert",
       {space, {"event", "event"}, author, note, wait, timeout},
       "dot, token, event, redone, cells, kept",
       plain<answer_revert>},
      {"undo",
       {space, path, author, note, wait, timeout},
       "dot, token, event, redone, cells, kept",
       plain<answer_undo>},
      {"redo",
       {space, path, author, note, wait, timeout},
       "dot, token, event, redone, cells, kept",
       plain<answer_redo>},
      {"erase",
       {space, {"path", "path"}, author, note, wait, timeout},
       "dot, token, erasure",
       plain<answer_erase>},
      {"erasures", {space}, "erasures", plain<answer_erasures>},
      {"token", {space}, "token", plain<answer_token>},
      {"wait_token", {{"token", "token"}, timeout}, "", plain<answer_wait_token>},
      {"wait_receipt",
       {space, optional("dot", "dot"), optional("token", "token"), {"wait", "safety"}, timeout},
       "",
       plain<answer_wait_receipt>},

      {"history",
       {space, path, limit, optional("until", "version", ""), timeout},
       "events, begins_ms",
       look_back<answer_history>},
      {"why", {space, path}, "reasons, begins_ms", look_back<answer_why>},
      {"at", {space, path, {"version", "version"}, timeout}, "json, token", look_back<answer_at>},
      {"diff",
       {space, path, {"from", "version"}, optional("to", "version", "now"), timeout},
       "differences",
       look_back<answer_diff>},
      {"feed",
       {space, optional("cursor", "token", ""), limit, optional("timeout_ms", "integer", 0)},
       "steps",
       look_back<answer_feed>},
  };
  for (Command& command : table) {
    for (const CommandField& field : command.fields) {
      if (!field.otherwise.is_null()) command.defaults[field.name] = field.otherwise;
    }
  }
  return table;
}

}  // namespace

const std::vector<Command>& command_table() {
  static const std::vector<Command> table = make_table();
  return table;
}

const Command* find_command(std::string_view name) {
  const std::vector<Command>& table = command_table();
  const auto found = std::ranges::find(table, name, &Command::name);
  return found == table.end() ? nullptr : &*found;
}

}  // namespace rejoin::node
