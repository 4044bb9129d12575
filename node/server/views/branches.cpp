// The command `branches`.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "doors/commands/history_values.h"
#include "doors/views/views.h"
#include "doors/views/writer_names.h"
#include "history/branches/conflicts.h"
#include "runtime/runtime.h"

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

}  // namespace

Result<json> answer_branches(Runtime& runtime, const std::string& space, JsonFields& fields) {
  const Path place = place_of(runtime, space, fields);
  const std::int64_t limit = limit_of(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  auto archive = runtime.archive_of(space, Runtime::default_history_deadline());
  if (!archive) return archive.error();
  const auto gaps = (*archive)->gaps(space);
  if (!gaps) return gaps.error();
  const auto last = history::last_events(**archive, space, place, static_cast<std::size_t>(limit));
  if (!last) return last.error();

  history::SeenEvents events;
  for (const history::SeenEvent& one : last->events) events.push_back(&one);
  const WriterNames names = writer_names(runtime, space);
  json forks = json::array();
  for (const history::Fork& fork : history::forks_in(events)) {
    forks.push_back(
        fork_json({events.data() + fork.begin, events.data() + fork.end}, place, names));
  }
  std::reverse(forks.begin(), forks.end());
  return json{{"forks", std::move(forks)},
              {"looked_at", last->looked_at},
              {"more", last->more},
              {"missing", !gaps->empty()}};
}

}  // namespace rejoin::node
