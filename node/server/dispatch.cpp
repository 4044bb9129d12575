#include "doors/admin_commands.h"

#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "doors/access/caller.h"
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

// Takes "timeout_ms", also of a command that has none.
Status wait_until_shown(Runtime& runtime, const CausalToken& token, JsonFields& fields) {
  const auto timeout =
      fields.has("timeout_ms") ? fields.timeout() : std::chrono::milliseconds(timeout_ms_default);
  if (!fields.ok()) return fields.finish();
  if (token.clock().empty() || !runtime.core().ask(&Core::has_space, token.space())) return {};
  Goal shown;
  shown.clock = token.clock();
  return wait_for_client(runtime, token.space(), shown, timeout);
}

Result<json> run_command(Runtime& runtime, const Command& command, json& request,
                         AdminSession& session) {
  if (session.caller) {
    session.objection = session.caller->objection_to(command, request);
    if (session.objection) return make_error(ErrorCode::invalid_argument, *session.objection);
    session.caller->sign(command, request);
  }
  JsonFields fields(request, "request", command.defaults);
  for (const char* key : {"command", "id"}) {
    if (fields.has(key)) fields.any(key);
  }
  if (session.after && command.takes("space")) {
    if (auto there = wait_until_shown(runtime, *session.after, fields); !there)
      return there.error();
  }
  return command.run(runtime, fields, session);
}

Result<json> run_named(Runtime& runtime, json& request, AdminSession& session) {
  JsonFields about(request, "request");
  const std::string name = about.string("command");
  if (!about.ok()) return about.finish().error();
  if (const Command* command = find_command(name))
    return run_command(runtime, *command, request, session);
  std::string all;
  for (const Command& one : command_table())
    all += (all.empty() ? "" : ", ") + std::string(one.name);
  return make_error(ErrorCode::invalid_argument,
                    "unknown command \"" + name + "\"; expected one of " + all);
}

// What may keep a thread of the node's for longer than a command without a timeout_ms would.
bool takes_long(const json& request) {
  if (!request.is_object()) return false;
  const auto timeout = request.find("timeout_ms"), command = request.find("command");
  return (command != request.end() && *command == "watch") ||
         (timeout != request.end() && timeout->is_number() && *timeout > timeout_ms_default);
}

Result<json> answer_to(Runtime& runtime, json& request, bool may_take_long,
                       AdminSession& session) try {
  if (may_take_long || !takes_long(request)) return run_named(runtime, request, session);
  return make_error(ErrorCode::busy,
                    "too many requests are waiting or watching on this node; end one, or use a "
                    "timeout of at most 10 s");
} catch (const std::exception& error) {  // of the JSON library, or out of memory
  return make_error(ErrorCode::invalid_argument, error.what());
}

json whole_answer(Result<json> outcome, json id) {
  json answer = outcome ? *std::move(outcome) : json{{"error", error_json(outcome.error())}};
  answer["ok"] = !answer.contains("error");
  if (!id.is_null()) answer["id"] = std::move(id);
  return answer;
}

}  // namespace

std::string admin_line(const json& json) {
  std::string line;
  append_json(line, json);
  return line;
}

AdminSession::AdminSession() = default;
AdminSession::~AdminSession() = default;

std::function<Status(const Event&)> AdminSession::event_check() {
  return [this](const Event& event) -> Status {
    if (caller) objection = caller->objection_to(event);
    if (objection) return make_error(ErrorCode::invalid_argument, *objection);
    return {};
  };
}

Error AdminSession::event_error(Runtime& runtime, const std::string& space, const Dot& event,
                                Error error) {
  if (!is_limited_to_paths()) return error;
  const auto archive = runtime.archive_of(space);
  if (!archive) return error;
  auto found = (*archive)->event(space, event);
  if (const auto undoing = found && *found ? undoing_of(**found) : std::nullopt) {
    found = (*archive)->event(space, undoing->event);
  }
  objection = found && *found ? caller->objection_to(**found) : Caller::objection_to_event();
  return objection ? make_error(ErrorCode::invalid_argument, *objection) : error;
}

bool AdminSession::is_limited_to_paths() const { return caller && !caller->reaches_all_paths(); }

Result<json> parse_request(std::string_view text) try {
  if (auto fits = check_request_limits(text); !fits) return fits.error();
  if (json plain; read_plain_json(text, plain)) return plain;
  if (nests_too_deep(text)) return make_error(ErrorCode::malformed, "the request nests too deep");
  auto request = parse_json(text);
  if (request) return request;
  return make_error(ErrorCode::malformed, "the request is " + request.error().message,
                    request.error().where);
} catch (const std::exception& error) {
  return make_error(ErrorCode::invalid_argument, error.what());
}

json answer_request(Runtime& runtime, json request, bool may_take_long, AdminSession& session) {
  session.objection.reset();
  Result<json> outcome = answer_to(runtime, request, may_take_long, session);
  json answer = whole_answer(std::move(outcome), member_of(request, "id"));
  if (session.objection) answer["error"]["code"] = "forbidden";
  return answer;
}

std::string answer_admin_request(Runtime& runtime, std::string_view line, bool may_take_long,
                                 AdminSession& session) {
  auto request = parse_request(line);
  if (!request) return admin_line(whole_answer(request.error(), id_of_malformed(line)));
  return admin_line(answer_request(runtime, *std::move(request), may_take_long, session));
}

std::string admin_refusal(std::string_view code, std::string_view message) {
  return admin_line(
      {{"ok", false}, {"error", {{"code", code}, {"message", message}, {"where", ""}}}});
}

}  // namespace rejoin::node
