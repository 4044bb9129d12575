// The command `preview_revert`: the revert itself, in a transaction that is given up.
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "doors/admin_commands.h"
#include "doors/commands/admin_values.h"
#include "doors/requests/named_path.h"
#include "doors/views/views.h"
#include "history/undoing.h"
#include "rejoin/crdt/excerpt.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

struct Previewed {
  Path place;
  std::optional<Excerpt> before = {};
  std::optional<Excerpt> after = {};
};

// Where a revert shows: sets and trees as a whole.
std::vector<Previewed> places_to_preview(const Event& event) {
  std::set<Path> paths;
  for (Path path : places_to_revert(event)) {
    while (!is_below_maps(path)) path = path.parent();
    if (!is_hidden(path.steps())) paths.insert(std::move(path));
  }
  std::vector<Previewed> places;
  places.reserve(paths.size());
  for (const Path& path : paths) places.push_back({path});
  return places;
}

std::optional<Excerpt> excerpt_at(const Document& document, const Path& place) {
  auto excerpt = Excerpt::of(document, place);
  return excerpt ? std::optional(*std::move(excerpt)) : std::nullopt;
}

Result<Reverted> try_revert(Runtime& runtime, const std::string& space, history::Undoable& found,
                            std::vector<Previewed>& places) {
  if (found.is_so) {
    return Reverted{0, {{Path(), found.redo ? "it has not been undone" : "it is already undone"}}};
  }
  std::optional<Reverted> tried;
  const auto given_up = runtime.transact(space, "", "", [&](Transaction& transaction) -> Status {
    const Document& document = runtime.core().locked().document(space);
    for (Previewed& one : places) one.before = excerpt_at(document, one.place);
    auto reverted = found.redo ? rejoin::redo(transaction, *found.event, std::move(found.pasts))
                               : rejoin::undo(transaction, *found.event, std::move(found.pasts));
    if (!reverted) return reverted.error();
    for (Previewed& one : places) one.after = excerpt_at(document, one.place);
    tried = *std::move(reverted);
    return make_error(ErrorCode::closed, "a preview writes nothing");
  });
  if (!tried) return given_up.error();
  return *std::move(tried);
}

json changes_json(const std::vector<Previewed>& places) {
  json changes = json::array();
  for (const Previewed& one : places) {
    json change{{"path", one.place.to_string()}};
    const std::string before =
        one.before ? json_text(change["before"] = one.before->to_json()) : "";
    const std::string after = one.after ? json_text(change["after"] = one.after->to_json()) : "";
    if (before != after) changes.push_back(std::move(change));
  }
  return changes;
}

}  // namespace

Result<json> answer_preview_revert(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  const std::string space = open_space_of(runtime, fields);
  const std::string name = fields.string("event");
  if (auto taken = fields.finish(); !taken) return taken.error();
  const auto dot = Dot::parse(name);
  if (!dot) return dot.error();
  const Runtime::Deadline deadline = Runtime::default_history_deadline();
  auto archive = runtime.archive_of(space, deadline);
  if (!archive) return archive.error();
  const auto event = (*archive)->event(space, *dot);
  if (!event) return event.error();
  if (!*event) {
    return session.event_error(
        runtime, space, *dot,
        make_error(ErrorCode::not_found, "event " + name + " is unknown to this node",
                   "space " + space));
  }
  auto found = runtime.with_missing_events(
      space, deadline, [&] { return history::undoable(**archive, space, *event); });
  if (!found) return session.event_error(runtime, space, *dot, found.error());
  if (auto allowed = session.event_check()(*found->event); !allowed) return allowed.error();
  std::vector<Previewed> places = places_to_preview(*found->event);
  const auto reverted = try_revert(runtime, space, *found, places);
  if (!reverted) return reverted.error();
  json kept = json::array();
  for (const auto& [path, reason] : reverted->kept) {
    kept.push_back({{"path", path.to_string()}, {"reason", reason}});
  }
  return json{{"event", found->event->id().full_name()},
              {"redone", found->redo},
              {"cells", reverted->cells},
              {"changes", changes_json(places)},
              {"kept", std::move(kept)}};
}

}  // namespace rejoin::node
