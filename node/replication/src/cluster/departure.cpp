#include "cluster/departure.h"

#include <algorithm>
#include <set>

namespace rejoin::node {

bool Departure::may_leave() const {
  const auto& overlay = options().overlay;
  return overlay && overlay->leave_after > Micros{0} && !is_device() &&
         uses_.catalog.member_list() != nullptr;
}

// The disk of a node that leaves may be deleted, so the peer's copy must be durable.
bool Departure::has(const Peer& peer, const Replica& space) const {
  const Progress* progress = space.find(peer);
  if (progress == nullptr) return false;
  if (may_leave()) return progress->durable().includes(space.document().clock());
  return clocks_ && progress->has(clocks_->at(space.name));
}

bool Departure::has_staying_member() const {
  return std::ranges::any_of(uses_.members.entries, [&](const auto& member) {
    return member.first != options().name && MemberEntry(member.second).leave_after().count() == 0;
  });
}

// They count as one space, which a peer has if it lacks none of them.
bool Departure::are_dormant_safe(bool is_announced, std::set<std::string>& awaited) const {
  const bool leaves = may_leave();
  const std::uint64_t needed =
      leaves ? uses_.dormant.last_number() : uses_.dormancy.last_unconfirmed();
  if (uses_.dormant.total().count == 0 || needed == 0) return true;
  std::set<std::string> carriers;
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive || !peer.policy.primary || peer.policy.scope != LinkPolicy::Scope::all)
      continue;
    const bool has_its_share =
        peer.sync.dormant_agreed >= needed &&
        (!leaves || (is_announced && has(peer, uses_.catalog.member_list()->replica)));
    if (has_its_share && peer.sync.dormant_absent.sum().count == 0) return true;
    if (!has_its_share) carriers.insert(peer.name);
  }
  awaited.merge(carriers);
  return false;
}

StopProgress Departure::hand_over() {
  const bool leaves = may_leave();
  const bool is_announced = leaves && uses_.membership.announce_stop();
  if (!clocks_) {
    begun_ = now();
    uses_.seats.begin_stop();
    clocks_.emplace();
    for (const auto& open : uses_.catalog.all()) {
      clocks_->emplace(open->replica.name, open->replica.document().clock());
    }
  }
  const OpenSpace* members = uses_.catalog.member_list();
  const auto stores = [&](const Peer& peer, const Replica& space) {
    const auto clock = clocks_->find(space.name);
    const Progress* known = space.find(peer);
    // A space that has woken since may have had anything.
    const Clock& needed = clock != clocks_->end() ? clock->second : space.document().clock();
    return needed.empty() || (known != nullptr && known->durable().includes(needed));
  };
  const std::set<std::string> successors = uses_.seats.hand_over(stores);
  StopProgress progress;
  std::set<std::string> awaited;
  for (const auto& open : uses_.catalog.all()) {
    const Replica& space = open->replica;
    if (space.name == local_space || space.document().clock().empty() ||
        (!leaves && !clocks_->contains(space.name))) {
      continue;
    }
    std::set<std::string> carriers;
    bool has_copy = false;
    bool is_safe = false;
    bool is_refused = false;  // by a peer that does not replicate the space
    for (const Peer& peer : uses_.peers.all()) {
      if (!peer.alive || !peer.policy.primary) continue;
      if (!space.is_shared_with(peer)) {
        is_refused = is_refused || peer.facts.is_member;
        continue;
      }
      carriers.insert(peer.name);
      if (!has(peer, space)) continue;
      has_copy = true;
      is_safe = is_safe || !leaves || (is_announced && has(peer, members->replica));
    }
    if (is_safe) continue;
    if (!has_copy && !is_system_space(space.name)) progress.spaces.push_back(space.name);
    if (leaves && (!carriers.empty() || !is_refused))
      progress.awaits_members = has_staying_member();
    awaited.merge(carriers);
  }
  const std::size_t awaited_before = awaited.size();
  progress.has_dormant = !are_dormant_safe(is_announced, awaited);
  if (leaves && progress.has_dormant &&
      (awaited.size() > awaited_before || uses_.peers.connected_since == never)) {
    progress.awaits_members = has_staying_member();
  }
  // A neighbour that stays has stored the mark by now.
  const auto stays = [&](const Peer& peer) { return peer.alive && has(peer, members->replica); };
  if (progress.awaits_members && now() - begun_ >= options().exchange_interval &&
      std::ranges::none_of(uses_.peers.all(), stays)) {
    uses_.search.seek_staying();
  }
  awaited.insert(successors.begin(), successors.end());
  progress.peers.assign(awaited.begin(), awaited.end());
  return progress;
}

}  // namespace rejoin::node
