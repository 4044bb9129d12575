#include "doors/views/writer_names.h"

#include <set>

#include "doors/admin_commands.h"
#include "doors/commands/admin_values.h"
#include "doors/views/views.h"
#include "history/affects.h"
#include "history/queries.h"
#include "rejoin/crdt/name_mark.h"

namespace rejoin::node {
namespace {

constexpr std::size_t events_searched_max = 100'000;

// The writers of the path's most recent events or, without a history, of its current content.
Result<std::set<ReplicaId>> writers_at(Runtime& runtime, const std::string& space,
                                       const NamedPath& path) {
  const std::vector<Path> places = path.places();
  std::set<ReplicaId> writers;
  const auto archive = runtime.archive_of(space);
  std::size_t all_writers = 0;
  runtime.read(space, [&](const Document& document) {
    all_writers = document.clock_with_retired().size();
    if (archive) return;
    for (const Path& place : places) {
      for (const Origin& origin : document.origins(place)) writers.insert(origin.first.replica);
    }
  });
  if (!archive) return writers;
  std::size_t events = 0;
  const auto visit = [&](const EventPtr& event) {
    if (!history::affects(*event, places)) return true;
    writers.insert(event->writer());
    return ++events < events_searched_max && writers.size() < all_writers;
  };
  if (auto read = history::for_each_touching(**archive, space, places, true, visit); !read) {
    return read.error();
  }
  return writers;
}

}  // namespace

std::map<ReplicaId, std::string> writer_names(Runtime& runtime, const std::string& space) {
  const SpaceStatus status = runtime.status(space);
  std::map<std::string, ReplicaId> nodes{{runtime.options().name, status.replica}};
  for (const PeerStatus& peer : status.peers) nodes.emplace(peer.name, peer.replica);
  for (const MemberStatus& member : runtime.core().ask(&Core::members)) {
    nodes.try_emplace(member.name);
  }
  Clock writers;
  runtime.read(space, [&](const Document& document) { writers = document.clock_with_retired(); });

  std::map<ReplicaId, std::string> names;
  for (const auto& [writer, last] : writers) {
    std::set<std::string> fitting;
    for (const auto& [name, present] : nodes) {
      if (writer.is_kin_of(present)) {
        fitting = {name};
        break;
      }
      if (has_name_mark(writer, name)) fitting.insert(name);
    }
    if (fitting.size() == 1) names.emplace(writer, *fitting.begin());
  }
  return names;
}

Result<nlohmann::json> answer_writers(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  const std::string space = open_space_of(runtime, fields);
  const NamedPath path = named_path_of(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  std::map<ReplicaId, std::string> names = writer_names(runtime, space);
  if (session.is_limited_to_paths()) {
    const auto visible = writers_at(runtime, space, path);
    if (!visible) return visible.error();
    std::erase_if(names, [&](const auto& one) { return !visible->contains(one.first); });
  }
  nlohmann::json nodes = nlohmann::json::object();
  for (const auto& [writer, name] : names) nodes[writer.to_string()] = name;
  return nlohmann::json{{"nodes", std::move(nodes)}};
}

}  // namespace rejoin::node
