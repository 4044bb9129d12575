#include "doors/access/commands.h"

#include "config/config.h"
#include "doors/admin_commands.h"
#include "doors/doors.h"
#include "rejoin/node/access_token.h"
#include "runtime/runtime.h"

namespace rejoin::node {

using nlohmann::json;

Result<json> answer_whoami(Runtime&, JsonFields& fields, AdminSession& session) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  const AccessRule owner{.spaces = {"*"}, .may = Permission::operate};
  const AccessRule& rule = session.caller ? session.caller->rule() : owner;
  json answer{{"name", rule.name},
              {"may", permission_names[static_cast<std::size_t>(rule.may)]},
              {"spaces", rule.spaces},
              {"paths", rule.paths}};
  if (rule.expires) {
    answer["expires_ms"] = std::chrono::milliseconds(rule.expires->time_since_epoch()).count();
  }
  return answer;
}

Result<json> answer_ticket(Runtime& runtime, JsonFields& fields) {
  const std::string name = fields.string("name");
  const Permission may = fields.boolean("read_only") ? Permission::read : Permission::operate;
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto valid = validate_name("name", name); !valid) return valid.error();
  Doors& doors = runtime.doors();
  if (doors.http_url().empty()) {
    return make_error(ErrorCode::not_found,
                      "HTTP is not enabled on this node; add [http] with listen = "
                      "\"127.0.0.1:7080\" to its config, and restart it");
  }
  const auto ticket = doors.tokens().make_ticket(name, may);
  if (!ticket) return ticket.error();
  return json{{"url", doors.http_url() + "/#ticket=" + *ticket}};
}

Result<json> answer_load_access(Runtime& runtime, JsonFields& fields) {
  const std::string text = fields.string("config");
  if (auto taken = fields.finish(); !taken) return taken.error();
  const auto options = NodeOptions::from_toml(text);
  if (!options) return options.error();
  runtime.doors().tokens().set_rules(options->access);
  return json::object();
}

}  // namespace rejoin::node
