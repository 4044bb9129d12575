#include "doors/views/writer_names.h"

#include <set>

#include "doors/commands/admin_values.h"
#include "doors/views/views.h"
#include "rejoin/crdt/name_mark.h"

namespace rejoin::node {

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

Result<nlohmann::json> answer_writers(Runtime& runtime, const std::string& space,
                                      JsonFields& fields) {
  named_path_of(fields);  // for access rules: whoever may read a place may ask
  if (auto taken = fields.finish(); !taken) return taken.error();
  nlohmann::json nodes = nlohmann::json::object();
  for (const auto& [writer, name] : writer_names(runtime, space)) nodes[writer.to_string()] = name;
  return nlohmann::json{{"nodes", std::move(nodes)}};
}

}  // namespace rejoin::node
