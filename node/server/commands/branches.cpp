// The commands `branches` and `writers`: who wrote, and who wrote concurrently.
#include <algorithm>
#include <set>

#include "rejoin/crdt/json.h"
#include "server/commands/command.h"
#include "server/commands/history.h"

namespace rejoin::node {

namespace {

using nlohmann::json;
using WriterNames = std::map<ReplicaId, std::string>;

json node_json(const WriterNames& names, const Event& event) {
  const auto found = names.find(event.writer());
  return found == names.end() ? json() : json(found->second);
}

json conflict_json(const history::Conflict& conflict, const WriterNames& names) {
  json writes = json::array();
  for (const history::Conflict::Rival& rival : conflict.rivals) {
    json write = write_json(rival.write);
    if (!rival.array.empty()) write["value"] = json::array();
    for (const Value& element : rival.array) write["value"].push_back(value_to_json(element));
    write.update(event_json(rival.by->event));
    write["node"] = node_json(names, *rival.by->event);
    write["outcome"] = history::name_of(rival.outcome);
    writes.push_back(std::move(write));
  }
  return {{"path", conflict.path.to_string()},
          {"rule", history::name_of(conflict.rule)},
          {"writes", std::move(writes)}};
}

json side_json(const std::vector<history::SeenEvents>& nodes, const WriterNames& names) {
  json side = json::array();
  for (const history::SeenEvents& node : nodes) {
    json one{{"node", node_json(names, *node.front()->event)}};
    for (const history::SeenEvent* seen : node) one["events"].push_back(event_json(seen->event));
    side.push_back(std::move(one));
  }
  return side;
}

json fork_json(const history::SeenEvents& events, const Path& place, const WriterNames& names) {
  const history::Sides sides = history::sides_of(events);
  json fork{{"apart_ms", sides.apart_millis}, {"conflicts", json::array()}};
  for (const auto& side : sides.sides) fork["sides"].push_back(side_json(side, names));
  for (const history::Conflict& conflict : history::conflicts_in(events, place)) {
    fork["conflicts"].push_back(conflict_json(conflict, names));
  }
  return fork;
}

Response list_branches(Request& request) {
  return query_history(request, [&request, place = request.fields.path(),
                                 limit = request.limit()](SpaceHistory& past) {
    const bool has_gaps = !require(past.missing()).empty();
    const history::LastEvents last = require(past.last_events(place, limit));
    history::SeenEvents events;
    for (const history::SeenEvent& one : last.events) events.push_back(&one);
    const WriterNames names = request.space().writer_names();
    json forks = json::array();
    for (const history::Fork& fork : history::forks_in(events)) {
      forks.push_back(
          fork_json({events.data() + fork.begin, events.data() + fork.end}, place, names));
    }
    std::reverse(forks.begin(), forks.end());
    return json{{"forks", std::move(forks)},
                {"looked_at", last.looked_at},
                {"more", last.more},
                {"missing", has_gaps}};
  });
}

// The writers of the most recent events at these places or, without a history, of their content.
std::set<ReplicaId> writers_at(const Space& space, const std::vector<Path>& places) {
  constexpr std::size_t events_searched_max = 100'000;
  std::set<ReplicaId> writers;
  const auto past = space.open_history();
  std::size_t all_writers = 0;
  space.read([&](const Document& document) {
    all_writers = document.clock_with_retired().size();
    if (past) return;
    for (const Origin& origin : document.origins(places.front())) {
      writers.insert(origin.first.replica);
    }
  });
  if (!past) return writers;
  std::size_t events = 0;
  require(past->for_each_event(places, [&](const EventPtr& event) {
    writers.insert(event->writer());
    return ++events < events_searched_max && writers.size() < all_writers;
  }));
  return writers;
}

json name_writers(Request& request) {
  const std::vector<Path> places = request.fields.named_path().places();
  const bool is_limited = request.session.is_limited_to_paths();
  const auto visible = is_limited ? writers_at(request.space(), places) : std::set<ReplicaId>();
  json nodes = json::object();
  for (const auto& [writer, name] : request.space().writer_names()) {
    if (!is_limited || visible.contains(writer)) nodes[writer.to_string()] = name;
  }
  return {{"nodes", std::move(nodes)}};
}

Response list_writers(Request& request) {
  if (request.session.is_limited_to_paths() && request.space().open_history())
    co_await wait_for_history(request);
  co_return co_await blocking<name_writers>(request);
}

}  // namespace

Command branches_command() {
  return {"branches",
          Needs::read,
          "Show concurrent writes and how their conflicts were resolved",
          declared::path + "limit: integer = 2000",
          "forks: [{apart_ms: integer, sides: [[{node: text | null, events: [commit]}]], "
          "conflicts: [{path: path, rule: text, writes: [rival_write]}]}], looked_at: integer, "
          "more: boolean, missing: boolean",
          list_branches};
}

Command writers_command() {
  return {"writers",      Needs::read,     "Map replica ids to node names",
          declared::path, "nodes: <text>", list_writers};
}

}  // namespace rejoin::node
