#include "doors/admin_commands.h"

#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "doors/commands/admin_values.h"
#include "doors/commands/admin_watch.h"
#include "doors/commands/table.h"
#include "doors/requests/json_fields.h"
#include "doors/requests/json_line.h"
#include "doors/requests/plain_write.h"
#include "doors/requests/request_texts.h"
#include "files/held_files.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr int nesting_max = 100;

// Bounds what a parser, a copy and a dump, which descend level by level, are made to do.
bool nests_too_deep(std::string_view text) {
  int depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\') ++i;
      if (c == '"') in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      if (++depth > nesting_max) return true;
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  return false;
}

Result<json> run_command(Runtime& runtime, const json& request, AdminSession& session) {
  JsonFields about(request, "request");
  const std::string name = about.string("command");
  if (!about.ok()) return about.finish().error();
  const Command* command = find_command(name);
  if (command != nullptr) {
    JsonFields fields(request, "request", command->defaults);
    for (const char* key : {"command", "id"}) {
      if (fields.has(key)) fields.any(key);
    }
    return command->run(runtime, fields, session);
  }
  std::string all;
  for (const Command& one : command_table())
    all += (all.empty() ? "" : ", ") + std::string(one.name);
  return make_error(ErrorCode::invalid_argument, "no command \"" + name + "\"; known are " + all);
}

// What may keep a thread of the node's for longer than a command without a timeout_ms would.
bool takes_long(const json& request) {
  if (!request.is_object()) return false;
  const auto timeout = request.find("timeout_ms"), command = request.find("command");
  return (command != request.end() && *command == "watch") ||
         (timeout != request.end() && timeout->is_number() && *timeout > timeout_ms_default);
}

json answer_to(Runtime& runtime, std::string_view line, bool may_take_long, json& id,
               AdminSession& session) {
  json plain;
  const bool is_plain = read_plain_json(line, plain);
  if (!is_plain && nests_too_deep(line)) {
    id = id_of_malformed(line);
    return {{"error", error_json(make_error(ErrorCode::malformed, "the request nests too deep"))}};
  }
  const auto parsed = is_plain ? Result<json>(std::move(plain)) : parse_json(line);
  if (!parsed) {
    id = id_of_malformed(line);
    return {{"error",
             error_json(make_error(ErrorCode::malformed, "the request is " + parsed.error().message,
                                   parsed.error().where))}};
  }
  const json& request = *parsed;
  if (request.is_object() && request.contains("id")) id = request["id"];
  if (!may_take_long && takes_long(request)) {
    return {{"error", error_json(make_error(ErrorCode::busy,
                                            "too many requests wait or watch at this node; end "
                                            "one, or ask for less than 10 s"))}};
  }
  Result<json> answer = run_command(runtime, request, session);
  if (!answer) return {{"error", error_json(answer.error())}};
  return *std::move(answer);
}

}  // namespace

std::string admin_line(const json& json) {
  std::string line;
  append_json(line, json);
  return line;
}

AdminSession::AdminSession() = default;
AdminSession::~AdminSession() = default;

std::string answer_admin_request(Runtime& runtime, std::string_view line, bool may_take_long,
                                 AdminSession& session) {
  json id;
  json answer;
  try {
    answer = answer_to(runtime, line, may_take_long, id, session);
  } catch (const std::exception& error) {  // of the JSON library, or out of memory
    answer = {{"error", error_json(make_error(ErrorCode::invalid_argument, error.what()))}};
  }
  answer["ok"] = !answer.contains("error");
  if (!id.is_null()) answer["id"] = std::move(id);
  return admin_line(answer);
}

std::string admin_refusal(std::string_view code, std::string_view message) {
  return admin_line(
      {{"ok", false}, {"error", {{"code", code}, {"message", message}, {"where", ""}}}});
}

}  // namespace rejoin::node
