#include "fleet/hub_progress.h"

#include <algorithm>

#include "catch_up/reports.h"
#include "membership/member_entry.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/peers.h"

namespace rejoin::node {

bool HubProgress::is_hub(const Peer& peer) const {
  return options().takes_rebases && !peer.is_device && !uses_.neighbours.is_leaf(peer);
}

void HubProgress::note_caught_up(const SpaceReplica& space, const Peer& peer) {
  if (is_hub(peer)) links_.at(space, peer) = context_.now.wall_millis;
}

void HubProgress::note_caught_up(const Peer& peer) {
  if (!is_hub(peer)) return;
  if (hubs_.insert_or_assign(peer.name, context_.now.wall_millis).second) {
    std::erase_if(hubs_, [&](const auto& hub) { return !uses_.membership.is_member(hub.first); });
  }
}

std::uint64_t HubProgress::complete_until(const SpaceReplica& space) const {
  const Membership& membership = uses_.membership;
  std::uint64_t until = context_.now.wall_millis;
  for (const auto& [name, entry] : membership.entries()) {
    if (name == options().name || MemberEntry(entry).leaf) continue;
    const Peer* peer = uses_.peers.find(name);
    const bool is_connected = peer != nullptr && peer->alive;
    // In a large overlay, the writes of most members come by way of others.
    const bool is_distant =
        !is_connected && !membership.has_full_mesh() && membership.life_of(name) == Life::alive;
    if (is_distant || (is_connected && uses_.holdings.lacks(space, *peer))) continue;
    const auto of_all = hubs_.find(name);
    const std::uint64_t* of_space = peer != nullptr ? links_.find(space, *peer) : nullptr;
    until = std::min(until, std::max(of_all == hubs_.end() ? 1 : of_all->second,
                                     of_space == nullptr ? 1 : *of_space));
  }
  return until;
}

void HubProgress::refresh(SpaceReplica& space) {
  if (!limit("hubs of " + space.name, options().exchange_interval / 2)) return;
  for (const Peer& peer : uses_.peers.all()) {
    if (peer.alive && is_hub(peer)) uses_.reports.ask(space, peer);
  }
}

}  // namespace rejoin::node
