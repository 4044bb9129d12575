#include "server/commands/authorization.h"

#include "rejoin/crdt/chain.h"
#include "rejoin/node/access_token.h"
#include "server/commands/places.h"
#include "server/operations/calls.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// That of the field "space", or of the causal token where the command has no such field.
std::optional<std::string> space_named(const Command& command, const json& request) {
  const bool by_token = !command.takes("space");
  const json& said = member_of(request, by_token ? "token" : "space");
  if (!said.is_string()) return {};
  if (!by_token) return said.get<std::string>();
  const auto token = CausalToken::parse(said.get_ref<const std::string&>());
  return token ? std::optional(token->space()) : std::nullopt;
}

Objection objection_to_places(const Caller& caller, const Command& command, const json& request) {
  const auto space = space_named(command, request);
  if (!space) return {};  // a command that is about one does nothing without it
  if (!caller.reaches_space(*space))
    return "the space \"" + *space + "\" is outside the token's rule";
  if (command.needs == Needs::token || caller.reaches_all_paths()) return {};
  Objection objection;
  for_each_place(command, request, [&](const Path& path) {
    if (!objection && !caller.reaches(path)) {
      objection = "the path " + path.to_string() + " is outside the token's rule";
    }
  });
  return objection;
}

}  // namespace

Objection objection_to(const Caller& caller, const Command& command, const json& request) {
  const std::string name(command.name);
  if (command.needs == Needs::owner) return name + " is only available on the admin socket";
  if (const Permission needed = permission_for(command.needs); caller.rule().may < needed) {
    return name + " requires a rule with may = \"" +
           std::string(permission_names[static_cast<std::size_t>(needed)]) + '"';
  }
  if (command.needs == Needs::everything && !caller.runs_the_node()) {
    return name + " requires a rule for all spaces and paths";
  }
  if (const json& author = member_of(request, "author");
      !author.is_null() && author != json("") && author != caller.rule().name) {
    return "this token always writes as " + caller.rule().name + "; omit \"author\"";
  }
  if (member_of(request, "defaults") == true && caller.rule().may < Permission::operate) {
    return "defaults have no author, so they require a rule with may = \"operate\"";
  }
  return objection_to_places(caller, command, request);
}

void sign(const Caller& caller, const Command& command, json& request) {
  if (command.takes("author")) request["author"] = caller.rule().name;
  if (!request.contains("once")) return;
  request["once"]["client"] =
      sha256(caller.rule().name + '\n' + call_of(request["once"]).client).to_string();
}

}  // namespace rejoin::node
