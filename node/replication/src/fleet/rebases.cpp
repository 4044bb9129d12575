#include "fleet/rebases.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "catch_up/comparisons.h"
#include "catch_up/reports.h"
#include "fleet/hub_progress.h"
#include "fleet/local_state.h"
#include "garbage/collection.h"
#include "garbage/retirement.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/rebase.h"
#include "space/commits.h"
#include "space/log.h"
#include "space/sync_window.h"
#include "transfers/transfers.h"

namespace rejoin::node {
namespace {

constexpr char synced_map[] = "synced";
constexpr char rebase_author[] = "rejoin.rebase";
constexpr std::uint64_t wall_millis_max = std::uint64_t{1} << 48;

// Parts of the patience.
constexpr int stale_after_parts = 2;
constexpr int store_every_parts = 16;

// Siblings that rebased the same writes at the same time would each insert their elements again.
// So they take turns of this many exchange intervals.
constexpr int rebase_turn_intervals = 10;
constexpr int turns_for_connected_sibling = 6;  // after which it is taken to have no uplink
// For so long, the removals of an absent sibling still reach the elements that were inserted again.
constexpr int shared_for_patiences = 100;
constexpr int restore_attempts = 3;

std::int64_t whole_millis(Micros time) { return time / std::chrono::milliseconds(1); }

std::int64_t bounded_millis(std::uint64_t millis) {
  return static_cast<std::int64_t>(std::min(millis, wall_millis_max));
}

}  // namespace

// ---- What peers say ----

void Rebases::note_introduction(const Peer& peer, const transport::Introduction& theirs) {
  PeerState& state = peers_[peer];
  state.patience = never;
  if (!is_rebasing_leaf()) {
    if (options().takes_rebases && theirs.terms.rebases)
      state.patience = options().member_away_after;
  } else if (peer.is_device) {
    state.patience = context_.grant->patience;
  } else if (theirs.terms.patience_millis > 0) {
    state.patience = std::chrono::milliseconds(bounded_millis(theirs.terms.patience_millis));
    state.clock_base = bounded_millis(theirs.clock) - whole_millis(now());
  }
}

void Rebases::greet(const Peer& peer) {
  if (!is_rebasing_leaf()) return;
  for (SpaceReplica* space : uses_.peers.spaces_of(peer)) {
    peer.is_device ? uses_.reports.send(*space, peer, true) : begin_record(*space);
  }
}

// Without a record it would never be found stale, so the record precedes its first message.
void Rebases::begin_record(SpaceReplica& space) {
  if (!is_rebasing_leaf() || is_system_space(space.name) || synced_at(space) != 0) return;
  for (const Peer& hub : uses_.peers.all()) {
    const std::optional<Millis> time = hub.alive ? synced_at(space, hub) : std::nullopt;
    if (!time) continue;
    advance(space, hub, *time, true);
    return uses_.window.end();
  }
}

void Rebases::note_report(SpaceReplica& space, const Peer& peer, const transport::Currency& theirs,
                          const Clock* applied) {
  if (is_system_space(space.name)) return;
  if (!is_rebasing_leaf()) {
    if (applied && space.document.includes(*applied)) uses_.hubs.note_caught_up(space, peer);
    return note_leaf_report(space, peer, theirs);
  }
  if (!peer.is_device) note_completeness(space, peer, bounded_millis(theirs.synced_at));
  Link& link = links_.at(space, peer);
  if (peer.is_device) link.synced_at = bounded_millis(theirs.synced_at);
  const std::optional<Millis> time = synced_at(space, peer);
  if (!time) return;
  // A replica that has shared nothing yet is as current as the first one that it meets.
  if (synced_at(space) == 0 || space.document.clock().empty())
    advance(space, peer, *time, !peer.is_device);
  if (applied == nullptr || compare(space, peer) != Order::level) return link.mark.reset();

  const auto confirm_mark = [&] {
    if (!link.mark || !applied->includes(Retirement::listed(space, link.mark->second))) return;
    advance(space, peer, std::exchange(link.mark, std::nullopt)->first);
  };
  confirm_mark();
  if (!space.document.includes(*applied)) return;
  if (is_device()) uses_.collection.note_stable(space, theirs.stable);
  if (!peer.is_device && spaces_[space].is_provisional) advance(space, peer, synced_at(space));
  if (!link.mark) link.mark.emplace(*time, space.document.clock());
  confirm_mark();
}

void Rebases::note_leaf_report(SpaceReplica& space, const Peer& peer,
                               const transport::Currency& theirs) {
  if (patience_with(peer) == never) return;
  links_.at(space, peer).is_stale = theirs.synced_at != 0;
  if (theirs.synced_at != 0) uses_.hubs.refresh(space);
}

void Rebases::note_completeness(SpaceReplica& space, const Peer& hub, Millis until) {
  Link& link = links_.at(space, hub);
  if (compare(space, hub) != Order::behind) {
    link.complete_until.reset();
    link.awaits_hubs = false;
  } else if (until != 0) {
    const bool was_wanted = is_wanted(space, hub);
    if (!std::exchange(link.complete_until, until)) link.behind_since = *synced_at(space, hub);
    tell_siblings(space);  // their answers show whose turn it is
    if (!was_wanted && is_wanted(space, hub)) uses_.reports.send(space, hub, true);
  }
}

void Rebases::note_agreement(SpaceReplica& space, const Peer& peer) {
  if (is_system_space(space.name)) return;
  if (!is_rebasing_leaf()) return uses_.hubs.note_caught_up(space, peer);
  if (const std::optional<Millis> time = synced_at(space, peer)) advance(space, peer, *time);
  // Equal replicas are equally current, whatever the sibling last reported.
  if (peer.is_device && !spaces_[space].is_provisional) {
    links_.at(space, peer).synced_at = synced_at(space);
  }
}

void Rebases::note_equal_summary(const Peer& peer) {
  if (!is_rebasing_leaf()) return uses_.hubs.note_caught_up(peer);
  PeerState& state = peers_[peer];
  if (now() - state.summarized_at < state.patience / store_every_parts) return;
  state.summarized_at = now();
  for (SpaceReplica* space : uses_.peers.spaces_of(peer)) {
    if (uses_.visibility.hears(peer, *space)) note_agreement(*space, peer);
  }
}

// A hub's clock may have been corrected, so its time replaces a later one.
void Rebases::advance(SpaceReplica& space, const Peer& peer, Millis time, bool is_provisional) {
  const Millis before = synced_at(space);
  if (peer.is_device && time <= before) return;
  const Millis step = std::max<Millis>(1, whole_millis(patience_with(peer) / store_every_parts));
  Space& state = spaces_[space];
  state.synced_at = time;
  const bool is_confirmed = std::exchange(state.is_provisional, is_provisional) && !is_provisional;
  const Millis signed_time = is_provisional ? -time : time;
  if (std::abs(signed_time - state.stored) < step) return;
  if (uses_.local.set(synced_map, space.name, Value(signed_time))) state.stored = signed_time;
  if (is_confirmed) tell_siblings(space);
}

// ---- Questions ----

Micros Rebases::patience_with(const Peer& peer) const { return peers_[peer].patience; }

Rebases::Millis Rebases::synced_at(const SpaceReplica& space) const {
  Space& state = spaces_[space];
  if (!state.synced_at) {
    const std::optional<Value> stored = uses_.local.get(synced_map, space.name);
    state.stored = stored && stored->is_integer() ? stored->as_integer() : 0;
    state.synced_at = std::abs(state.stored);
    state.is_provisional = state.stored < 0;
  }
  return *state.synced_at;
}

std::optional<Rebases::Millis> Rebases::synced_at(const SpaceReplica& space,
                                                  const Peer& peer) const {
  if (patience_with(peer) == never) return std::nullopt;
  if (!peer.is_device) return peers_[peer].clock_base + whole_millis(now());
  const Link* link = links_.find(space, peer);
  return link ? link->synced_at : std::nullopt;
}

Rebases::Order Rebases::compare(const SpaceReplica& space, const Peer& peer) const {
  if (patience_with(peer) == never || is_system_space(space.name)) return Order::level;
  const std::optional<Millis> there = synced_at(space, peer);
  if (!there) return Order::unknown;
  const Millis here = synced_at(space);
  if (peer.is_device && spaces_[space].is_provisional) return Order::unknown;
  const bool is_close =
      std::abs(*there - here) < whole_millis(patience_with(peer)) / stale_after_parts;
  if (is_close || here == 0 || *there == 0) return Order::level;
  return peer.is_device && here > *there ? Order::ahead : Order::behind;
}

bool Rebases::is_wanted(const SpaceReplica& space, const Peer& peer) const {
  if (!is_rebasing_leaf() || compare(space, peer) != Order::behind) return false;
  if (peer.is_device) return true;
  const Link* link = links_.find(space, peer);
  if (link == nullptr || !link->complete_until || awaits_hubs(space, peer)) return false;
  return is_own_turn(space, *synced_at(space, peer), link->behind_since);
}

bool Rebases::is_own_turn(const SpaceReplica& space, Millis hub_time, Millis behind_since) const {
  const std::vector<std::string> siblings = siblings_in(space);
  if (siblings.empty() || spaces_[space].is_provisional) return true;
  std::int64_t turns = 1 + (std::ranges::lower_bound(siblings, options().name) - siblings.begin());
  const Millis stale_before = hub_time - context_.grant->patience.count() / stale_after_parts;
  for (const Peer* sibling : space.devices) {
    if (!sibling->alive) continue;
    // One that is current passes this replica's writes on, or lets it rebase.
    if (synced_at(space, *sibling) > stale_before) return false;
    if (sibling->name < options().name) turns += turns_for_connected_sibling;
  }
  return hub_time - behind_since >=
         whole_millis(turns * rebase_turn_intervals * options().exchange_interval);
}

void Rebases::tell_siblings(SpaceReplica& space) {
  for (const Peer* sibling : space.devices) {
    if (sibling->alive) uses_.reports.send(space, *sibling, true);
  }
}

// In the order of their names, whether or not they are connected.
std::vector<std::string> Rebases::siblings_in(const SpaceReplica& space) const {
  std::vector<std::string> names;
  if (!is_device()) return names;
  for (const auto& [name, sibling] : context_.grant->siblings) {
    const auto covers_it = [&](const std::string& pattern) { return matches(pattern, space.name); };
    if (std::ranges::any_of(sibling.write, covers_it)) names.push_back(name);
  }
  return names;
}

// Whether the peer has all that this replica ever exchanged with any hub.
bool Rebases::is_complete(const SpaceReplica& space, const Peer& peer) const {
  if (peer.is_device) return true;
  const Link& link = *links_.find(space, peer);
  const Millis patience = whole_millis(patience_with(peer));
  const Millis stopped_at =
      synced_at(space) + patience / stale_after_parts + patience / store_every_parts;
  if (siblings_in(space).empty()) {
    return link.complete_until >= std::min(link.behind_since, stopped_at);
  }
  // A sibling may have passed the insertions on to any hub, until just now.
  const Millis turn = whole_millis(rebase_turn_intervals * options().exchange_interval);
  return link.complete_until >= *synced_at(space, peer) - turn / 2;
}

bool Rebases::awaits_hubs(const SpaceReplica& space, const Peer& peer) const {
  const Link* link = links_.find(space, peer);
  return link != nullptr && link->awaits_hubs && !is_complete(space, peer);
}

transport::Currency Rebases::currency_for(const SpaceReplica& space, const Peer& peer) {
  transport::Currency currency;
  if (peer.is_device) currency.stable = uses_.collection.stable(space);
  if (!is_rebasing_leaf()) {
    const Link* link = links_.find(space, peer);
    if (link != nullptr && link->is_stale) currency.synced_at = uses_.hubs.complete_until(space);
    return currency;
  }
  const bool is_level_with_it = is_level(space, peer);
  if (peer.is_device ? !spaces_[space].is_provisional : !is_level_with_it) {
    currency.synced_at = static_cast<std::uint64_t>(synced_at(space));
  }
  currency.needs_rebase = is_wanted(space, peer);
  std::optional<Millis>& asked_at = links_.at(space, peer).asked_at;
  const bool is_under_way = uses_.transfers.incoming(space, peer) != nullptr ||
                            uses_.comparisons.received_at(space, peer);
  if (!currency.needs_rebase || !asked_at || !is_under_way) {
    asked_at = currency.needs_rebase ? synced_at(space, peer) : std::nullopt;
  }
  return currency;
}

// ---- Rebasing ----

void Rebases::rebase(SpaceReplica& space, const Peer& peer, const Delta& upstream,
                     const std::function<void(const Join&)>& merge) {
  const Clock unsent = space.document.clock().beyond(upstream.clock);
  Rebase steps(space.document, upstream);
  if (!steps.is_possible()) return uses_.reports.ask_again(space, peer);
  if (!is_complete(space, peer) && steps.has_insertions()) {
    links_.at(space, peer).awaits_hubs = true;
    return;
  }
  const auto commit = [&](const char* note, const std::function<Status(Transaction&)>& write) {
    const Status done = uses_.commits.commit(space, rebase_author, note, write);
    if (!done) context_.load_failed(space.name, done.error(), peer.name);
    return done.ok();
  };
  if (!commit("withdraws offline insertions", [&](Transaction& t) { return steps.withdraw(t); })) {
    return;
  }
  bool has_joined = false;
  const Status merged = catch_load_error([&] {
    merge([&] {
      Result<Applied> joined = steps.join();
      has_joined = joined && *joined == Applied::applied;
      return joined;
    });
  });
  if (!merged) context_.load_failed(space.name, merged.error(), peer.name);

  Result<std::size_t> held = std::size_t{0};
  const std::chrono::milliseconds shared_for =
      siblings_in(space).empty() ? std::chrono::milliseconds(0)
                                 : shared_for_patiences * context_.grant->patience;
  const auto restore = [&](Transaction& t) {
    return Status(held = steps.restore(t, options().name, shared_for));
  };
  for (int i = 0; i < restore_attempts && !commit("restores offline writes", restore); ++i) {
  }
  // Peers must get the result as cells, and a restart must not replay the delta as a plain join.
  for (const auto& [writer, last] : unsent) space.recent.forget(writer);
  space.recent.forget(space.document.self());
  if (space.durable) uses_.log.checkpoint(space);
  if (held) counters().writes_held += *held;
  if (has_joined) note_rebased(space, peer);
}

void Rebases::note_rebased(SpaceReplica& space, const Peer& peer) {
  ++counters().rebases;
  links_.at(space, peer).complete_until.reset();
  const std::optional<Millis> asked_at = std::exchange(links_.at(space, peer).asked_at, {});
  advance(space, peer, asked_at.value_or(synced_at(space, peer).value_or(0)));
  uses_.reports.ask_again(space, peer);
  tell_siblings(space);
}

}  // namespace rejoin::node
