#include "membership/departure.h"

#include <algorithm>
#include <set>

#include "membership/member_entry.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "space/spaces.h"

namespace rejoin::node {

bool Departure::may_leave() const {
  const auto& overlay = options().overlay;
  return overlay && overlay->leave_after > Micros{0} && !is_device() &&
         uses_.spaces.find(members_space) != nullptr;
}

// The disk of a node that leaves may be deleted, so the peer's copy must be durable.
bool Departure::has(const Peer& peer, const SpaceReplica& space) const {
  const Holding* holding = uses_.holdings.find(space, peer);
  if (holding == nullptr) return false;
  if (may_leave()) return holding->durable().includes(space.document.clock());
  return clocks_ && holding->has(clocks_->at(space.name));
}

bool Departure::has_staying_member() const {
  return std::ranges::any_of(uses_.membership.entries(), [&](const auto& member) {
    return member.first != options().name && MemberEntry(member.second).leave_after().count() == 0;
  });
}

StopProgress Departure::hand_over() {
  const bool leaves = may_leave();
  const bool is_announced = leaves && uses_.membership.announce_stop();
  if (!clocks_) {
    begun_ = now();
    clocks_.emplace();
    for (const auto& space : uses_.spaces.all()) {
      clocks_->emplace(space->name, space->document.clock());
    }
  }
  const SpaceReplica* members = uses_.spaces.find(members_space);
  StopProgress progress;
  std::set<std::string> awaited;
  for (const auto& space : uses_.spaces.all()) {
    if (space->name == local_space || space->document.clock().empty() ||
        (!leaves && !clocks_->contains(space->name))) {
      continue;
    }
    std::set<std::string> carriers;
    bool has_copy = false;
    bool is_safe = false;
    bool is_refused = false;  // by a peer that does not replicate the space
    for (const Peer& peer : uses_.peers.all()) {
      if (!peer.alive || peer.is_twin) continue;
      if (uses_.holdings.lacks(*space, peer) || !uses_.visibility.find_for(peer, space->name)) {
        is_refused = is_refused || uses_.membership.is_member(peer);
        continue;
      }
      carriers.insert(peer.name);
      if (!has(peer, *space)) continue;
      has_copy = true;
      is_safe = is_safe || !leaves || (is_announced && has(peer, *members));
    }
    if (is_safe) continue;
    if (!has_copy && !is_system_space(space->name)) progress.spaces.push_back(space->name);
    if (leaves && (!carriers.empty() || !is_refused))
      progress.awaits_members = has_staying_member();
    awaited.merge(carriers);
  }
  // A neighbour that stays has stored the mark by now.
  const auto stays = [&](const Peer& peer) { return peer.alive && has(peer, *members); };
  if (progress.awaits_members && now() - begun_ >= options().exchange_interval &&
      std::ranges::none_of(uses_.peers.all(), stays)) {
    uses_.neighbours.seek_staying();
  }
  progress.peers.assign(awaited.begin(), awaited.end());
  return progress;
}

}  // namespace rejoin::node
