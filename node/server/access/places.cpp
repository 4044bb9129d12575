#include "server/access/places.h"

#include "rejoin/crdt/agent/session.h"
#include "server/commands/table.h"

namespace rejoin::node {
namespace {

using nlohmann::json;
using PlaceVisitor = std::function<void(const Path&)>;

Path path_or_everything(const json& text) {
  if (!text.is_string()) return {};
  auto path = Path::parse(text.get_ref<const std::string&>());
  return path ? *std::move(path) : Path();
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
    if (member_of(operation, "op") == "when") {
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

}  // namespace

void for_each_place(const Command& command, const json& request, const PlaceVisitor& visit) {
  bool is_told = false;
  for (const Field& field : command.request.fields()) {
    const std::string_view kind = field.kind;
    const json& said = request.contains(field.name) ? request[field.name] : field.otherwise;
    if (kind == "path") {
      visit(path_or_everything(said));
    } else if (kind == "queries" || kind == "conditions") {
      visit_queries(said, visit);
    } else if (kind == "operations") {
      visit_operations(said, visit);
    } else if (kind != "event") {  // judged when it is found: Caller::objection_to
      continue;
    }
    is_told = true;
  }
  if (!is_told) visit(Path());
}

}  // namespace rejoin::node
