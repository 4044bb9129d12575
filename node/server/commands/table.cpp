#include "doors/commands/table.h"

#include <algorithm>
#include <string>

#include "doors/access/commands.h"
#include "doors/commands/admin_history.h"
#include "doors/commands/admin_node.h"
#include "doors/commands/admin_spaces.h"
#include "doors/commands/admin_values.h"
#include "doors/views/views.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

template <auto answer>
Result<json> plain(Runtime& runtime, JsonFields& fields, AdminSession&) {
  return answer(runtime, fields);
}

// A command of admin_history.h or views.h, of the space that the request names.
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
    all.push_back({{"command", command.name},
                   {"does", command.does},
                   {"fields", std::move(takes)},
                   {"answers", command.answers}});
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
      {"watch",
       Needs::read,
       "Stream changes at or below a path",
       {space, path, optional("values", "boolean", true)},
       "",
       answer_watch},
      {"hold_files",
       Needs::owner,
       "Keep the store's files unchanged while a backup copies them",
       {},
       "name, cluster, version, directory, files, ephemeral",
       answer_hold_files},

      {"status",
       Needs::operate,
       "Show the node's spaces and the replication state of its peers",
       {},
       "name, cluster, version, pid, listen, directory, metrics, http, set_aside_store, "
       "storage_error, "
       "storage, wrong_clocks, repaired_clocks, links_down, keys_unchecked, refused, spaces, "
       "spaces_elsewhere, counters, traffic",
       plain<answer_status>},
      {"traffic",
       Needs::operate,
       "Show message and byte counters",
       {},
       "one counter for each kind",
       plain<answer_traffic>},
      {"metrics",
       Needs::operate,
       "Return the metrics in Prometheus text format",
       {},
       "text",
       plain<answer_metrics>},
      {"health",
       Needs::operate,
       "Report whether the node is healthy and, if not, why",
       {},
       "healthy, reasons, remarks",
       plain<answer_health>},
      {"hello",
       Needs::token,
       "Return the node's name and version",
       {},
       "protocol, version, name, pid, time_ms",
       plain<answer_hello>},
      {"commands",
       Needs::token,
       "List all commands and their fields",
       {},
       "commands",
       answer_commands},
      {"stop", Needs::everything, "Shut down the process cleanly", {}, "", plain<answer_stop>},
      {"link",
       Needs::everything,
       "Disable or restore the link to a peer",
       {{"peer", "text"}, {"up", "boolean"}},
       "",
       plain<answer_link>},
      {"connect",
       Needs::everything,
       "Connect to a peer",
       {{"peer", "text"}, {"endpoint", "text"}},
       "",
       plain<answer_connect>},
      {"members",
       Needs::operate,
       "List the cluster's members and their liveness",
       {},
       "all_members, members, changes",
       plain<answer_members>},
      {"best_node",
       Needs::token,
       "Rank the nodes by their affinity for a session",
       {{"session", "text"}, optional("region", "text")},
       "nodes",
       plain<answer_best_node>},
      {"remove_member",
       Needs::everything,
       "Remove a member from the cluster",
       {{"member", "text"}, author},
       "",
       plain<answer_remove_member>},

      {"whoami",
       Needs::token,
       "Return the access rule of the caller's token",
       {},
       "name, may, spaces, paths, expires_ms",
       answer_whoami},
      {"ticket",
       Needs::owner,
       "Create a single-use sign-in link for the console",
       {optional("name", "text", "console"), optional("read_only", "boolean", false)},
       "url",
       plain<answer_ticket>},
      {"load_access",
       Needs::owner,
       "Load the access rules from a configuration",
       {{"config", "text"}},
       "",
       plain<answer_load_access>},

      {"open",
       Needs::operate,
       "Open a space if it is not already open",
       {space, optional("durable", "boolean", true), optional("history", "text"),
        optional("history_days", "integer"), optional("history_bytes", "integer")},
       "",
       plain<answer_open>},
      {"spaces", Needs::token, "List the open spaces", {}, "spaces", answer_spaces},
      {"children",
       Needs::read,
       "List the names and types of a map's children",
       {space, path, optional("prefix", "text", ""), optional("after", "text")},
       "children, more",
       plain<answer_children>},
      {"export",
       Needs::read,
       "Return the value at a path as JSON",
       {space, path},
       "json",
       plain<answer_export>},
      {"read",
       Needs::read,
       "Run several queries on one consistent snapshot",
       {space, {"paths", "queries"}, optional("after", "token"), timeout},
       "results, token",
       plain<answer_read>},
      {"apply",
       Needs::write,
       "Commit operations atomically, as one event",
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
       Needs::write,
       "Undo an event",
       {space, {"event", "event"}, author, note, wait, timeout},
       "dot, token, event, redone, cells, kept",
       answer_revert},
      {"undo",
       Needs::write,
       "Undo the author's latest event at a path",
       {space, path, author, note, wait, timeout},
       "dot, token, event, redone, cells, kept",
       answer_undo},
      {"redo",
       Needs::write,
       "Redo the event that the author undid most recently",
       {space, path, author, note, wait, timeout},
       "dot, token, event, redone, cells, kept",
       answer_redo},
      {"erase",
       Needs::write,
       "Permanently erase a path's content and history on all members",
       {space, {"path", "path"}, author, note, wait, timeout},
       "dot, token, erasure",
       plain<answer_erase>},
      {"erasures",
       Needs::read,
       "List erasure requests and their progress",
       {space},
       "erasures",
       plain<answer_erasures>},
      {"token",
       Needs::token,
       "Return a causal token for the node's current state",
       {space},
       "token",
       plain<answer_token>},
      {"wait_token",
       Needs::token,
       "Wait until the node has applied all writes in a causal token",
       {{"token", "token"}, timeout},
       "",
       plain<answer_wait_token>},
      {"wait_receipt",
       Needs::token,
       "Wait until a write reaches the requested durability",
       {space, optional("dot", "dot"), optional("token", "token"), {"wait", "safety"}, timeout},
       "",
       plain<answer_wait_receipt>},

      {"history",
       Needs::read,
       "List the events that wrote to a path, newest first",
       {space, path, limit, optional("until", "version", ""), timeout},
       "events, begins_ms",
       look_back<answer_history>},
      {"why",
       Needs::read,
       "Show the events that produced a value",
       {space, path},
       "reasons, begins_ms",
       look_back<answer_why>},
      {"at",
       Needs::read,
       "Return the value of a path at an earlier version",
       {space, path, {"version", "version"}, timeout},
       "json, token",
       look_back<answer_at>},
      {"diff",
       Needs::read,
       "Show the differences between two versions",
       {space, path, {"from", "version"}, optional("to", "version", "now"), timeout},
       "differences",
       look_back<answer_diff>},
      {"feed",
       Needs::read,
       "Read the change feed: all events in causal order",
       {space, path, optional("cursor", "token", ""), limit, optional("timeout_ms", "integer", 0)},
       "steps, cursor",
       look_back<answer_feed>},

      {"sessions",
       Needs::read,
       "List or search sessions, one page at a time",
       {space, optional("path", "path", "/sessions"), optional("text", "text", ""),
        optional("tool", "text", ""), optional("step", "text", ""),
        optional("since_ms", "integer", 0), optional("recent", "boolean", false),
        optional("cursor", "text"), limit},
       "sessions, looked_at, next",
       look_back<answer_sessions>},
      {"writers",
       Needs::read,
       "Map replica ids to node names",
       {space, path},
       "nodes",
       answer_writers},
      {"branches",
       Needs::read,
       "Show concurrent writes and how their conflicts were resolved",
       {space, path, optional("limit", "integer", 2000)},
       "forks, looked_at, more, missing",
       look_back<answer_branches>},
      {"preview_revert",
       Needs::write,
       "Preview the changes that undoing an event would make",
       {space, {"event", "event"}},
       "event, redone, cells, changes, kept",
       answer_preview_revert},
  };
  for (Command& command : table) {
    for (const CommandField& field : command.fields) {
      if (!field.otherwise.is_null()) command.defaults[field.name] = field.otherwise;
    }
  }
  return table;
}

}  // namespace

Permission permission_for(Needs needs) {
  if (needs <= Needs::read) return Permission::read;
  return needs == Needs::write ? Permission::write : Permission::operate;
}

const CommandField* Command::takes(std::string_view field) const {
  const auto found = std::ranges::find(fields, field, &CommandField::name);
  return found == fields.end() ? nullptr : &*found;
}

bool Command::only_reads() const {
  return needs <= Needs::read || (needs == Needs::operate && fields.empty());
}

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
