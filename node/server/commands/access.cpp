// Commands about access rules and tokens.
#include "config/config.h"
#include "rejoin/node/access_token.h"
#include "server/commands/command.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

Response describe_caller(Request& request) {
  const AccessRule owner{.spaces = {"*"}, .may = Permission::operate};
  const AccessRule& rule = request.session.caller ? request.session.caller->rule() : owner;
  json response{{"name", rule.name},
                {"may", permission_names[static_cast<std::size_t>(rule.may)]},
                {"spaces", rule.spaces},
                {"paths", rule.paths}};
  if (rule.expires)
    response["expires_ms"] = std::chrono::milliseconds(rule.expires->time_since_epoch()).count();
  return response;
}

Response make_ticket(Request& request) {
  ServerState& server = request.session.server;
  const std::string& name = request.fields.text("name");
  require(validate_name("name", name));
  if (server.http_url().empty()) {
    refuse(ErrorCode::not_found,
           "HTTP is not enabled on this node; add [http] with listen = \"127.0.0.1:7080\" to its "
           "config, and restart it");
  }
  const Permission may =
      request.fields.boolean("read_only") ? Permission::read : Permission::operate;
  return json{
      {"url", server.http_url() + "/#ticket=" + require(server.tokens().make_ticket(name, may))}};
}

json load_access(Request& request) {
  request.session.server.set_access(
      require(NodeOptions::from_toml(request.fields.text("config"))).access);
  return {};
}

}  // namespace

std::vector<Command> access_commands() {
  return {
      {"whoami", Needs::token, "Return the access rule of the caller's token", "",
       "name: text, may: 'read' | 'write' | 'operate', spaces: [text], paths: [path], expires_ms?: "
       "integer",
       describe_caller},
      {"ticket", Needs::owner, "Create a single-use sign-in link for the console",
       "name: text = 'console', read_only: boolean = false", "url: text", make_ticket},
      {"load_access", Needs::owner, "Load the access rules from a configuration", "config: text",
       "", blocking<load_access>},
  };
}

}  // namespace rejoin::node
