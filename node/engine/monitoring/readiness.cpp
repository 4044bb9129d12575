#include "engine/monitoring/readiness.h"

#include <algorithm>
#include <set>

#include "engine/peers/contacts.h"

namespace rejoin::node {
namespace {

// After this time, a node that reaches no peer serves alone, as it would in any partition.
constexpr std::chrono::seconds search_time_max{15};

}  // namespace

bool Readiness::has_caught_up(const Core& core, const Discovery& discovery, Now now) {
  const bool is_searching = now.monotonic - started_at_ < search_time_max;
  // A leaf may be on a thin link, and has little that the other members lack.
  std::set<std::string> leaves;
  for (const MemberStatus& member : core.members()) {
    if (member.leaf) leaves.insert(member.name);
  }
  bool has_peer = false;
  bool is_behind = false;
  for (const std::string& space : shown_spaces(core)) {
    const std::vector<std::string> known = core.durable_at(space, Clock());
    for (const PeerStatus& peer : core.status(space, now).peers) {
      if (leaves.contains(peer.name)) continue;
      if (!peer.alive) {
        is_behind = is_behind || (is_searching && discovery.found().contains(peer.name));
        continue;
      }
      has_peer = true;
      if (!peer.carries) continue;
      if (std::ranges::count(known, peer.name) == 0) {  // its state is not known yet
        is_behind = true;
        continue;
      }
      const Clock& goal = goals_.try_emplace({space, peer.name}, peer.applied).first->second;
      is_behind = is_behind || !(core.shows(space, goal) || core.shows(space, peer.applied));
    }
  }
  if (has_peer) return !is_behind;
  return !is_searching || (discovery.has_asked_all() && discovery.found().empty());
}

bool Readiness::has_joined(const Core& core, const Discovery& discovery, Now now) {
  const std::lock_guard guard(mutex_);
  if (!has_joined_ && has_caught_up(core, discovery, now)) {
    has_joined_ = true;
    goals_.clear();
  }
  return has_joined_;
}

bool Readiness::is_ready(const Core& core, const Discovery& discovery, Now now) {
  return has_joined(core, discovery, now) && !is_stopping_;
}

}  // namespace rejoin::node
