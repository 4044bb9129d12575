#include "engine/monitoring/catch_up.h"

#include <algorithm>

namespace rejoin::node {
namespace {

bool more_than_doubles(const Clock& theirs, const Document& ours) {
  return theirs.distance_beyond(ours.clock()) > ours.clock_with_retired().distance_beyond(Clock());
}

}  // namespace

std::set<std::string> leaves_of(const Core& core) {
  std::set<std::string> leaves;
  for (const MemberStatus& member : core.members()) {
    if (member.leaf) leaves.insert(member.name);
  }
  if (const Grant* grant = core.grant()) {
    for (const auto& [name, sibling] : grant->siblings) leaves.insert(name);
  }
  return leaves;
}

CatchUpGoals::Progress CatchUpGoals::check(const Core& core, const Discovery& discovery,
                                           const std::set<std::string>& leaves,
                                           const std::string& space, Peers peers, Now now) {
  Progress progress;
  const std::vector<std::string> known = core.durable_at(space, Clock());
  for (const PeerStatus& peer : core.status(space, now).peers) {
    const bool is_known = std::ranges::count(known, peer.name) > 0;
    progress.has_source |= peer.alive && peer.carries && is_known;
    if (leaves.contains(peer.name)) continue;
    if (!peer.alive) {
      progress.misses_peer = true;
      progress.misses_found_peer |= discovery.found().contains(peer.name);
      continue;
    }
    progress.has_peer = true;
    if (!peer.carries) continue;
    if (!is_known) {
      // If it has reported, its clock omits retired writers that this node does not know yet.
      (peer.replica.is_nil() ? progress.lacks_report : progress.is_behind) = true;
      continue;
    }
    const auto [entry, is_new] = goals_.try_emplace(peer.name);
    Goal& goal = entry->second;
    if (is_new || (!goal.replica.is_nil() && goal.replica != peer.replica)) {
      const bool counts =
          peers == Peers::all || more_than_doubles(peer.applied, core.document(space));
      goal.clock = counts ? peer.applied : Clock();
    }
    goal.replica = peer.replica;
    progress.is_behind |= !core.shows(space, goal.clock) && !core.shows(space, peer.applied);
  }
  return progress;
}

}  // namespace rejoin::node
