#include "server/access/caller.h"

#include <algorithm>

#include "rejoin/crdt/chain.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/node/access_token.h"
#include "server/access/places.h"
#include "server/commands/table.h"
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

}  // namespace

Caller::Caller(AccessRule rule) : rule_(std::move(rule)) {
  for (const std::string& path : rule_.paths) paths_.push_back(*Path::parse(path));
}

bool Caller::reaches_space(std::string_view space) const {
  // Who writes there says who gets all the others.
  if (is_system_space(space)) return runs_the_node();
  return std::ranges::any_of(rule_.spaces, [&](std::string_view his) {
    return his.ends_with('*') ? space.starts_with(his.substr(0, his.size() - 1)) : space == his;
  });
}

bool Caller::runs_the_node() const {
  return rule_.may == Permission::operate && std::ranges::count(rule_.spaces, "*") > 0 &&
         reaches(Path());
}

bool Caller::reaches(const Path& path) const {
  return std::ranges::any_of(paths_, [&](const Path& his) {
    return his.is_root() || (path.depth() >= his.depth() && path.starts_with(his.parent()) &&
                             path.steps()[his.depth() - 1].key == his.steps().back().key);
  });
}

Objection Caller::objection_to(const Command& command, const json& request) const {
  const std::string name(command.name);
  if (command.needs == Needs::owner) return name + " is only available on the admin socket";
  if (const Permission needed = permission_for(command.needs); rule_.may < needed) {
    return name + " requires a rule with may = \"" +
           std::string(permission_names[static_cast<std::size_t>(needed)]) + '"';
  }
  if (command.needs == Needs::everything && !runs_the_node()) {
    return name + " requires a rule for all spaces and paths";
  }
  if (const json& author = member_of(request, "author");
      !author.is_null() && author != json("") && author != rule_.name) {
    return "this token always writes as " + rule_.name + "; omit \"author\"";
  }
  if (member_of(request, "defaults") == true && rule_.may < Permission::operate) {
    return "defaults have no author, so they require a rule with may = \"operate\"";
  }
  return objection_to_places(command, request);
}

Objection Caller::objection_to_places(const Command& command, const json& request) const {
  const auto space = space_named(command, request);
  if (!space) return {};  // a command that is about one does nothing without it
  if (!reaches_space(*space)) return "the space \"" + *space + "\" is outside the token's rule";
  if (command.needs == Needs::token || reaches(Path())) return {};
  Objection objection;
  for_each_place(command, request, [&](const Path& path) {
    if (!objection && !reaches(path)) {
      objection = "the path " + path.to_string() + " is outside the token's rule";
    }
  });
  return objection;
}

// An erased write has the path above the erased one, and only hashes of the rest of its own.
bool Caller::reaches_erased(const Written& write) const {
  return reaches(write.path) || std::ranges::any_of(paths_, [&](const Path& allowed) {
           for (std::uint8_t type = 1; is_known_type(type); ++type) {
             const Path typed =
                 allowed.parent().child(static_cast<Type>(type), allowed.steps().back().key);
             if (std::ranges::count(write.places, place_hash(typed)) > 0) return true;
           }
           return false;
         });
}

std::string Caller::objection_to_event() {
  return "the event wrote outside the token's rule, or is not known on this node";
}

Objection Caller::objection_to(const Event& event) const {
  if (reaches_all_paths()) return {};
  const std::vector<Path> places = places_to_revert(event);
  if (places.empty() && !event.is_redacted()) return objection_to_event();
  for (const Path& place : places) {
    const std::span<const Step> steps = place.steps();
    const auto meant = steps.subspan(is_hidden(steps) ? std::min(mirror_depth, steps.size()) : 0);
    if (!reaches(Path({meant.begin(), meant.end()}))) return objection_to_event();
  }
  if (!event.is_redacted()) return {};
  for (const Written& write : writes_of(event)) {
    const bool is_erased = write.kind == Written::Kind::destroyed && !is_hidden(write.path.steps());
    if (is_erased && !reaches_erased(write)) return objection_to_event();
  }
  return {};
}

void Caller::sign(const Command& command, json& request) const {
  if (command.takes("author")) request["author"] = rule_.name;
  if (!request.contains("once")) return;
  request["once"]["client"] =
      sha256(rule_.name + '\n' + call_of(request["once"]).client).to_string();
}

}  // namespace rejoin::node
