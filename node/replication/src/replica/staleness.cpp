#include "replica/staleness.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/permissions.h"

namespace rejoin::node::staleness {

namespace {

// Siblings that rebased the same writes at the same time would each insert their elements again.
// So they take turns of this many exchange intervals.
constexpr int turn_intervals = 10;
constexpr int turns_for_connected_sibling = 6;  // after which it is taken to have no uplink

Micros turn(const Step& step) { return turn_intervals * step.options().exchange_interval; }

// In the order of their names, whether or not they are connected.
std::vector<std::string> sibling_names(const Step& step) {
  std::vector<std::string> names;
  if (!step.is_device()) return names;
  for (const auto& [name, sibling] : step.own_grant().siblings) {
    if (any_pattern_matches(sibling.write, step.replica.name)) names.push_back(name);
  }
  return names;
}

bool is_own_turn(const Step& step, Millis hub_time, Millis behind_since) {
  const std::vector<std::string> siblings = sibling_names(step);
  if (siblings.empty() || step.replica.staleness.is_provisional) return true;
  const std::string& own_name = step.options().name;
  std::int64_t turns = 1 + (std::ranges::lower_bound(siblings, own_name) - siblings.begin());
  const Millis stale_before = hub_time - step.own_grant().patience.count() / stale_after_parts;
  for (const Slot slot : step.replica.devices) {
    const Peer& sibling = step.node.peers.at(slot);
    if (!sibling.alive) continue;
    // One that is current passes this replica's writes on, or lets it rebase.
    if (synced_at(step, sibling) > stale_before) return false;
    if (sibling.name < own_name) turns += turns_for_connected_sibling;
  }
  return hub_time - behind_since >= whole_millis(turns * turn(step));
}

// Whether the hub has all that this replica ever exchanged with any hub.
bool is_complete(const Step& step, const Peer& hub) {
  const Progress* progress = step.replica.find(hub);
  if (progress == nullptr) return false;
  const Progress::Staleness& link = progress->staleness;
  if (!sibling_names(step).empty()) {
    // A sibling may have passed the insertions on to any hub, until just now.
    return link.complete_until >= time_at(step, hub) - whole_millis(turn(step)) / 2;
  }
  const Replica::Staleness& own = step.replica.staleness;
  const Millis patience = whole_millis(step.node.hubs.longest_patience);
  // The disk may have been restored, so any contact before this start may be unrecorded.
  const Millis started_at = hub.clock.stated + whole_millis(step.context().started_at);
  const Millis stopped_at = own.synced_at == long_ago || own.has_uploaded_late
                                ? link.behind_since
                                : std::max(own.synced_at, started_at) +
                                      patience / stale_after_parts + patience / store_every_parts;
  return link.complete_until >= std::min(link.behind_since, stopped_at);
}

const Peer* connected_hub(const Step& step) {
  for (const Peer& hub : step.node.peers.all()) {
    if (step.replica.reaches(hub)) return &hub;
  }
  return nullptr;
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
  const bool is_close =
      std::abs(*there - here) < whole_millis(peer.policy.patience) / stale_after_parts;
  if (is_close || here == 0 || *there == 0) return Order::level;
  return !peer.policy.trusted && here > *there ? Order::ahead : Order::behind;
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
  if (!step.is_rebasing_leaf() || compare(step, peer) != Order::behind) return false;
  const Progress* progress = step.replica.find(peer);
  if (progress == nullptr || awaits_hubs(step, peer)) return false;
  if (!peer.policy.trusted) return !progress->is_sending();
  return progress->staleness.complete_until && !is_uploading(step) &&
         is_own_turn(step, time_at(step, peer), progress->staleness.behind_since);
}

bool awaits_hubs(const Step& step, const Peer& peer) {
  const Progress* progress = step.replica.find(peer);
  const auto deferred_at = progress ? progress->staleness.deferred_at : std::nullopt;
  if (!deferred_at) return false;
  if (peer.policy.trusted) return !is_complete(step, peer);
  if (step.now() - *deferred_at < turn(step)) return true;  // the sibling needs time to catch up
  const Peer* hub = connected_hub(step);
  return hub != nullptr ? !is_complete(step, *hub)
                        : step.now() - step.replica.staleness.hub_reported_at < turn(step);
}

// Only a hub can confirm it. A device that has waited a turn without reaching one relies on its
// sibling.
bool may_withdraw(const Step& step, const Peer& peer, const Clock& upstream) {
  if (peer.policy.trusted) return is_complete(step, peer);
  if (!upstream.includes(step.replica.staleness.at_hubs)) return false;
  const Peer* hub = connected_hub(step);
  return hub != nullptr ? is_complete(step, *hub)
                        : step.replica.find(peer)->staleness.deferred_at.has_value();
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
  const MemberList& members = step.node.members;
  const auto& of_all_spaces = step.node.hubs.caught_up_at;
  Micros until = step.now();  // monotonic, because the wall clock may have jumped since
  for (const auto& [name, entry] : members.entries) {
    if (name == step.options().name || MemberEntry(entry).leaf) continue;
    const Peer* peer = step.node.peers.find(name);
    const bool is_connected = peer != nullptr && peer->alive;
    // In a large overlay, the writes of most members come by way of others.
    const bool is_distant =
        !is_connected && !members.has_full_mesh() && members.life_of(name) == Life::alive;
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
