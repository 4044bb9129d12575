// When a stale replica rebases, and on which peer (fleet/rebases.h).
#include <algorithm>
#include <memory>
#include <utility>

#include "broadcast/broadcast.h"
#include "catch_up/reports.h"
#include "fleet/permissions.h"
#include "fleet/rebases.h"
#include "garbage/collection.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/rebase.h"
#include "space/commits.h"
#include "space/log.h"
#include "transfers/transfers.h"

namespace rejoin::node {
namespace {

constexpr char rebase_author[] = "rejoin.rebase";
// Siblings that rebased the same writes at the same time would each insert their elements again.
// So they take turns of this many exchange intervals.
constexpr int rebase_turn_intervals = 10;
constexpr int turns_for_connected_sibling = 6;  // after which it is taken to have no uplink
// For so long, the removals of an absent sibling or of a restored backup still reach the elements
// that were inserted again.
constexpr int shared_for_patiences = 100;
constexpr int commit_attempts = 3;  // if reading from the disk fails

}  // namespace

// ---- When ----

void Rebases::note_completeness(SpaceReplica& space, const Peer& hub, Millis until,
                                const Clock& applied) {
  Link& link = links_.at(space, hub);
  if (compare(space, hub) != Order::behind) return link.complete_until.reset();
  Space& state = spaces_[space];
  state.at_hubs = applied;
  state.at_hubs.meet(space.document.clock());
  state.hub_reported_at = now();
  if (is_uploading(space)) {
    link.complete_until.reset();
    state.has_uploaded_late = true;
  } else if (until != 0) {
    const bool was_wanted = is_wanted(space, hub);
    if (!std::exchange(link.complete_until, until)) link.behind_since = time_at(hub);
    link.behind_since = std::min(link.behind_since, time_at(hub));  // its clock may have gone back
    tell_siblings(space);  // their answers show whose turn it is
    if (!was_wanted && is_wanted(space, hub)) uses_.reports.send(space, hub, true);
  }
}

// Whether a hub may be getting the insertions that a rebase withdraws: a transfer that began in
// time goes on, and a hub with more patience or a slower clock still takes writes.
bool Rebases::is_uploading(const SpaceReplica& space) const {
  return std::ranges::any_of(uses_.peers.all(), [&](const Peer& hub) {
    return uses_.transfers.is_sending(space, hub) ||
           (hub.alive && uses_.visibility.hears(hub, space) && is_level(space, hub));
  });
}

bool Rebases::is_wanted(const SpaceReplica& space, const Peer& peer) const {
  if (!is_rebasing_leaf() || compare(space, peer) != Order::behind) return false;
  if (awaits_hubs(space, peer)) return false;
  if (peer.is_device) return !uses_.transfers.is_sending(space, peer);
  const Link* link = links_.find(space, peer);
  if (link == nullptr || !link->complete_until) return false;
  return !is_uploading(space) && is_own_turn(space, time_at(peer), link->behind_since);
}

bool Rebases::is_own_turn(const SpaceReplica& space, Millis hub_time, Millis behind_since) const {
  const std::vector<std::string> siblings = siblings_in(space);
  if (siblings.empty() || spaces_[space].is_provisional) return true;
  std::int64_t turns = 1 + (std::ranges::lower_bound(siblings, options().name) - siblings.begin());
  const Millis stale_before = hub_time - own_grant().patience.count() / stale_after_parts;
  for (const Peer* sibling : space.devices) {
    if (!sibling->alive) continue;
    // One that is current passes this replica's writes on, or lets it rebase.
    if (synced_at(space, *sibling) > stale_before) return false;
    if (sibling->name < options().name) turns += turns_for_connected_sibling;
  }
  return hub_time - behind_since >= whole_millis(turns * turn());
}

Micros Rebases::turn() const { return rebase_turn_intervals * options().exchange_interval; }

void Rebases::tell_siblings(SpaceReplica& space) {
  for (const Peer* sibling : space.devices) {
    if (sibling->alive) uses_.reports.send(space, *sibling, true);
  }
}

// In the order of their names, whether or not they are connected.
std::vector<std::string> Rebases::siblings_in(const SpaceReplica& space) const {
  std::vector<std::string> names;
  if (!is_device()) return names;
  for (const auto& [name, sibling] : own_grant().siblings) {
    if (any_pattern_matches(sibling.write, space.name)) names.push_back(name);
  }
  return names;
}

// Whether the hub has all that this replica ever exchanged with any hub.
bool Rebases::is_complete(const SpaceReplica& space, const Peer& hub) const {
  const Link* link = links_.find(space, hub);
  if (link == nullptr) return false;
  const Millis patience = whole_millis(longest_patience_);
  // The disk may have been restored, so any contact before this start may be unrecorded.
  const Millis started_at = peers_[hub].clock_base + whole_millis(context_.started_at);
  const Millis stopped_at = synced_at(space) == long_ago || spaces_[space].has_uploaded_late
                                ? link->behind_since
                                : std::max(synced_at(space), started_at) +
                                      patience / stale_after_parts + patience / store_every_parts;
  if (siblings_in(space).empty()) {
    return link->complete_until >= std::min(link->behind_since, stopped_at);
  }
  // A sibling may have passed the insertions on to any hub, until just now.
  return link->complete_until >= time_at(hub) - whole_millis(turn()) / 2;
}

const Peer* Rebases::connected_hub(const SpaceReplica& space) const {
  for (const Peer& hub : uses_.peers.all()) {
    if (hub.alive && uses_.visibility.hears(hub, space)) return &hub;
  }
  return nullptr;
}

// Whether no hub has the insertions that `upstream`, the peer's state, lacks. Only a hub can
// confirm that. A device that has waited a turn without reaching one relies on its sibling.
bool Rebases::may_withdraw(const SpaceReplica& space, const Peer& peer,
                           const Clock& upstream) const {
  if (!peer.is_device) return is_complete(space, peer);
  if (!upstream.includes(spaces_[space].at_hubs)) return false;
  const Peer* hub = connected_hub(space);
  return hub != nullptr ? is_complete(space, *hub)
                        : links_.find(space, peer)->deferred_at.has_value();
}

bool Rebases::awaits_hubs(const SpaceReplica& space, const Peer& peer) const {
  const Link* link = links_.find(space, peer);
  if (link == nullptr || !link->deferred_at) return false;
  if (!peer.is_device) return !is_complete(space, peer);
  if (now() - *link->deferred_at < turn()) return true;  // the sibling needs time to catch up
  const Peer* hub = connected_hub(space);
  return hub != nullptr ? !is_complete(space, *hub)
                        : now() - spaces_[space].hub_reported_at < turn();
}

// ---- Rebasing ----

void Rebases::rebase(SpaceReplica& space, const Peer& peer, const Delta& upstream,
                     const std::function<void(const Join&)>& merge) {
  const Clock unsent = space.document.clock().beyond(upstream.clock);
  const auto commit = [&](const char* note, const std::function<Status(Transaction&)>& write) {
    const Status done = uses_.commits.commit(space, rebase_author, note, write);
    if (!done) context_.load_failed(space.name, done.error(), peer.name);
    return done.ok();
  };
  // A state that lacks some of these arrived late. A rebase on it would repeat their insertions.
  Clock shared = space.document.clock();
  shared.meet(uses_.holdings.at(space, peer).applied());
  std::unique_ptr<Rebase> steps;
  const auto withdraw = [&](Transaction& t) { return steps->withdraw(t); };
  for (int attempt = 1;; ++attempt) {
    // Even a failed commit can change the replica id, which decides whether a rebase is possible.
    steps = std::make_unique<Rebase>(space.document, upstream);
    const bool is_late = !steps->upstream_clock().includes(shared);
    if (!steps->is_possible() || is_late) return uses_.reports.ask_again(space, peer);
    if (!may_withdraw(space, peer, steps->upstream_clock()) && steps->has_insertions()) {
      links_.at(space, peer).deferred_at = now();
      return;
    }
    if (commit("withdraws offline insertions", withdraw)) break;
    if (attempt == commit_attempts) return;
  }
  bool has_joined = false;
  const Status merged = catch_load_error([&] {
    merge([&] {
      Result<Applied> joined = steps->join();
      has_joined = joined && *joined == Applied::applied;
      return joined;
    });
  });
  if (!merged) context_.load_failed(space.name, merged.error(), peer.name);

  Result<std::size_t> held = std::size_t{0};
  const std::chrono::milliseconds shared_for(shared_for_patiences *
                                             whole_millis(patience_with(peer)));
  const auto restore = [&](Transaction& t) {
    return Status(held = steps->restore(t, options().name, shared_for));
  };
  for (int failures = 0; failures < commit_attempts && !steps->is_restored();) {
    failures = commit("restores offline writes", restore) ? 0 : failures + 1;
  }
  // Peers must get the result as cells, and a restart must not replay the delta as a plain join.
  for (const auto& [writer, last] : unsent) space.recent.forget(writer);
  space.recent.forget(space.document.self());
  uses_.broadcast.withhold_events(space);
  if (space.durable) uses_.log.checkpoint(space);
  if (held) counters().writes_held += *held;
  if (has_joined) note_rebased(space, peer);
}

void Rebases::note_rebased(SpaceReplica& space, const Peer& peer) {
  ++counters().rebases;
  spaces_[space].has_uploaded_late = false;
  spaces_[space].at_hubs = {};
  uses_.collection.note_rebased(space);
  links_.at(space, peer).complete_until.reset();
  const std::optional<Millis> asked_at = std::exchange(links_.at(space, peer).asked_at, {});
  advance(space, peer, asked_at.value_or(synced_at(space, peer).value_or(0)));
  uses_.reports.ask_again(space, peer);
  tell_siblings(space);
}

}  // namespace rejoin::node
