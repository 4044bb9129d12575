#include "server/commands/places.h"

#include <utility>

#include "rejoin/crdt/agent/session.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

using PlaceVisitor = std::function<void(const Path&)>;

Path path_or_everything(const json& text) {
  if (!text.is_string()) return {};
  return Path::parse(text.get_ref<const std::string&>()).value_or(Path());
}

void visit_queries(const json& queries, const PlaceVisitor& visit) {
  for (const json& query : queries) {
    visit(path_or_everything(query.is_string() ? query : member_of(query, "path")));
  }
}

// Those within an element or a node of a tree stay below its path. One that has a field which it
// does not take is refused when it runs.
void visit_operations(const json& operations, const PlaceVisitor& visit) {
  for (const json& operation : operations) {
    const json& session = member_of(operation, "session");
    const auto* name = member_of(operation, "op").get_ptr<const std::string*>();
    if (name != nullptr && *name == "when") {
      visit_queries(member_of(operation, "if"), visit);
      visit_operations(member_of(operation, "ops"), visit);
      visit_operations(member_of(operation, "else"), visit);
      continue;
    }
    if (session.is_string()) visit(agent::session_path(session.get_ref<const std::string&>()));
    if (!session.is_string() || operation.contains("path")) {
      visit(path_or_everything(member_of(operation, "path")));
    }
  }
}

void visit_request(const Command& command, const json& request, const PlaceVisitor& visit) {
  bool is_told = false;
  for (const Field& field : command.request.fields()) {
    const std::string_view kind = field.kind;
    const auto said = [&]() -> const json& {
      const auto found = request.find(field.name);
      return found == request.end() ? field.otherwise : *found;
    };
    if (kind == "path") {
      visit(path_or_everything(said()));
    } else if (kind == "queries" || kind == "conditions") {
      visit_queries(said(), visit);
    } else if (kind == "operations") {
      visit_operations(said(), visit);
    } else if (kind == "attachment" || kind == "upload_id") {
      // Content has no path: its reference grants access within the space.
    } else if (kind != "event") {  // judged when it is found: Caller::objection_to
      continue;
    }
    is_told = true;
  }
  if (!is_told) visit(Path());
}

}  // namespace

void for_each_place(const Command& command, const json& request,
                    const std::function<void(const Path&)>& visit) {
  visit_request(command, request, visit);
}

std::vector<Path> places_to_load(const Command& command, const json& request) {
  std::vector<Path> paths;
  Path previous;
  visit_request(command, request, [&](const Path& place) {
    if (place.is_root() || place == std::exchange(previous, place)) return;
    paths.push_back(place);
  });
  return paths;
}

}  // namespace rejoin::node
