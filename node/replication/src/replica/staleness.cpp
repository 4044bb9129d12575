#include "replica/staleness.h"

#include <algorithm>
#include <cstdlib>

namespace rejoin::node::staleness {

namespace {

// A hub's clock may have been ahead. Siblings must not pass such a time back and forth.
bool is_in_future(const Step& step, Millis time, Millis margin) {
  return std::ranges::any_of(step.node.peers.all(), [&](const Peer& hub) {
    return step.replica.reaches(hub) && time >= time_at(step, hub) + margin;
  });
}

}  // namespace

std::optional<Millis> synced_at(const Step& step, const Peer& peer) {
  if (peer.policy.patience == never) return std::nullopt;
  if (peer.policy.trusted) return time_at(step, peer);
  const Progress* progress = step.replica.find(peer);
  return progress ? progress->staleness.synced_at : std::nullopt;
}

Order compare(const Step& step, const Peer& peer) {
  if (peer.policy.patience == never || step.is_system()) return Order::level;
  const std::optional<Millis> there = synced_at(step, peer);
  if (!there) return Order::unknown;
  const Millis here = step.replica.staleness.synced_at;
  if (!peer.policy.trusted && step.replica.staleness.is_provisional) return Order::unknown;
  if (here == long_ago && *there == 0) return Order::unknown;  // until the sibling is stale too
  const Millis margin = whole_millis(peer.policy.patience) / stale_after_parts;
  if (std::abs(*there - here) < margin || here == 0 || *there == 0) return Order::level;
  if (peer.policy.trusted) return Order::behind;
  if (here > *there) return Order::ahead;
  return is_in_future(step, *there, margin) ? Order::unknown : Order::behind;
}

bool may_send_writes(const Step& step, const Peer& peer, bool is_whole) {
  return !step.is_read_only() &&
         (is_level(step, peer) || (is_whole && compare(step, peer) == Order::ahead));
}

// A transfer that began in time continues, and a hub with more patience or a slower clock still
// takes writes.
bool is_uploading(const Step& step) {
  return std::ranges::any_of(step.node.peers.all(), [&](const Peer& hub) {
    const Progress* progress = step.replica.find(hub);
    return (progress && progress->is_sending()) ||
           (step.replica.reaches(hub) && is_level(step, hub));
  });
}

bool wants_rebase(const Step& step, const Peer& peer) {
  if (!step.is_leaf() || compare(step, peer) != Order::behind) return false;
  const Progress* progress = step.replica.find(peer);
  if (progress == nullptr) return false;
  if (!peer.policy.trusted) return !progress->is_sending();
  return progress->staleness.has_answered && !is_uploading(step);
}

bool awaits_all_hubs(const Step& step, const Peer& leaf) {
  const Progress* progress = step.replica.find(leaf);
  if (progress == nullptr) return false;
  const bool may_have_more =
      !progress->reports.ahead.empty() || progress->is(Progress::State::opaque);
  return progress->staleness.is_stale ||
         (may_have_more && leaf.policy.dependent && !leaf.policy.may_write(step.replica.name));
}

std::uint64_t complete_until(const Step& step) {
  const auto& of_all_spaces = step.node.hubs.caught_up_at;
  Micros until = step.now();  // monotonic, because the wall clock may have jumped since
  for (const std::string& name : step.holders.roster().names) {
    if (name == step.options().name || step.holders.entry_of(name).leaf) continue;
    const Peer* peer = step.node.peers.find(name);
    const bool is_connected = peer != nullptr && peer->alive;
    // In a large overlay, the writes of most members come by way of others.
    const bool is_distant =
        !is_connected && !step.holders.has_full_mesh() && step.holders.life_of(name) == Life::alive;
    if (is_distant || (is_connected && step.replica.is_absent_at(*peer))) continue;
    const auto of_all = of_all_spaces.find(name);
    const Progress* progress = peer != nullptr ? step.replica.find(*peer) : nullptr;
    const std::optional<Micros> caught_up_at =
        std::max(of_all == of_all_spaces.end() ? std::nullopt : std::optional(of_all->second),
                 progress == nullptr ? std::nullopt : progress->staleness.caught_up_at);
    if (!caught_up_at) return 1;
    until = std::min(until, *caught_up_at);
  }
  const auto age = static_cast<std::uint64_t>(whole_millis(step.now() - until));
  return std::max(step.wall_millis(), age + 1) - age;
}

}  // namespace rejoin::node::staleness
