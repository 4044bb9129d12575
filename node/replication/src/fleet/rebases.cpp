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
#include "rejoin/crdt/history.h"
#include "space/sync_window.h"
#include "transfers/transfers.h"

namespace rejoin::node {
namespace {

constexpr char synced_map[] = "synced";
constexpr std::uint64_t wall_millis_max = std::uint64_t{1} << 48;

std::int64_t bounded_millis(std::uint64_t millis) {
  return static_cast<std::int64_t>(std::min(millis, wall_millis_max));
}

bool writes_remove_wins_set(const Event& event) {
  return std::ranges::any_of(paths_of(event), [](const Path& path) {
    return std::ranges::count(path.steps(), Type::remove_wins_set, &Step::type) > 0;
  });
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
    state.patience = own_grant().patience;
  } else if (theirs.terms.patience_millis > 0) {
    state.patience = std::chrono::milliseconds(bounded_millis(theirs.terms.patience_millis));
    longest_patience_ = std::max(longest_patience_, state.patience);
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

void Rebases::note_report(SpaceReplica& space, const Peer& peer,
                          const transport::ClockReport& report, const Clock* applied) {
  if (is_system_space(space.name)) return;
  const transport::Currency& theirs = report.currency;
  if (!is_rebasing_leaf()) {
    if (applied && space.document.includes(*applied) && !std::ranges::count(options().members, options().name)) uses_.collection.note_stable(space, theirs.stable);
    if (applied && space.document.includes(*applied)) uses_.hubs.note_caught_up(space, peer);
    return note_leaf_report(space, peer, theirs);
  }
  if (!peer.is_device) {
    note_completeness(space, peer, bounded_millis(theirs.synced_at), report.applied);
  }
  Link& link = links_.at(space, peer);
  if (peer.is_device) link.synced_at = bounded_millis(theirs.synced_at);
  const std::optional<Millis> time = synced_at(space, peer);
  if (!time) return;
  // A replica that has shared nothing yet is as current as the first one that it meets.
  if (synced_at(space) == 0 || space.document.clock().empty()) {
    advance(space, peer, *time, !peer.is_device);
    spaces_[space].awaits_state = peer.is_device;
  }
  if (!is_level(space, peer)) return link.mark.reset();
  link.deferred_at.reset();
  if (applied == nullptr) return link.mark.reset();

  const auto confirm_mark = [&] {
    if (!link.mark || !applied->includes(Retirement::listed(space, link.mark->second))) return;
    const Millis marked_at = link.mark->first;
    link.mark.reset();
    // The mark may be from before a sync with another hub, or a rebase.
    advance(space, peer, std::max(marked_at, std::min(synced_at(space), *time)));
  };
  confirm_mark();
  if (!space.document.includes(*applied)) return;
  spaces_[space].awaits_state = false;
  if (is_device()) uses_.collection.note_stable(space, theirs.stable);
  if (!peer.is_device && spaces_[space].is_provisional) advance(space, peer, synced_at(space));
  if (!link.mark) link.mark.emplace(*time, space.document.clock());
  confirm_mark();
}

void Rebases::note_leaf_report(SpaceReplica& space, const Peer& peer,
                               const transport::Currency& theirs) {
  if (patience_with(peer) == never) return;
  Link& link = links_.at(space, peer);
  const bool is_stale = theirs.synced_at != 0;
  if (std::exchange(link.is_stale, is_stale) != is_stale) ++link.staleness_version;
  if (!is_stale) return;
  space.waiting.drop_from(peer.slot);
  uses_.hubs.refresh(space);
}

void Rebases::note_agreement(SpaceReplica& space, const Peer& peer) {
  if (is_system_space(space.name)) return;
  if (!is_rebasing_leaf()) return uses_.hubs.note_caught_up(space, peer);
  if (const std::optional<Millis> time = synced_at(space, peer)) advance(space, peer, *time);
  spaces_[space].awaits_state = false;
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

// A leaf that writes without a pause is always ahead of the hub's summary. Its own digests arrive
// after its events and match, so the hub has no reason to report.
void Rebases::keep_current(SpaceReplica& space, const Peer& peer) {
  if (!is_rebasing_leaf() || peer.is_device || is_system_space(space.name)) return;
  if (!is_level(space, peer)) return;
  const std::optional<Millis> time = synced_at(space, peer);
  if (time && *time - synced_at(space) >= whole_millis(patience_with(peer)) / ask_after_parts) {
    uses_.reports.ask(space, peer);
  }
}

// A replica that has never had the others' state can lack a removal of any age, which only some of
// them have collected. Its additions to remove-wins sets must therefore go through a rebase.
void Rebases::note_commit(SpaceReplica& space, const Event& event) {
  if (!is_rebasing_leaf() || is_system_space(space.name)) return;
  const Millis time = synced_at(space);
  Space& state = spaces_[space];
  const bool has_had_state = time != 0 && !state.is_provisional && !state.awaits_state;
  if (has_had_state || time == long_ago || !writes_remove_wins_set(event)) return;
  state.synced_at = long_ago;
  store(space);
  tell_siblings(space);
}

void Rebases::note_removed(const SpaceReplica& space) {
  if (!is_rebasing_leaf() || synced_at(space) == 0) return;
  spaces_[space].synced_at = 0;
  store(space);
}

// A hub's clock may have been corrected, so its time replaces a later one.
void Rebases::advance(SpaceReplica& space, const Peer& peer, Millis time, bool is_provisional) {
  const Millis before = synced_at(space);
  if (peer.is_device && time <= before) return;
  const Millis step = std::max<Millis>(1, whole_millis(patience_with(peer) / store_every_parts));
  Space& state = spaces_[space];
  state.synced_at = time;
  // These reports do not cover the writes that this replica may send from now on.
  for (const Peer& hub : uses_.peers.all()) {
    Link* link = links_.find(space, hub);
    if (link != nullptr && is_level(space, hub)) link->complete_until.reset();
  }
  const bool is_confirmed = std::exchange(state.is_provisional, is_provisional) && !is_provisional;
  if (state.stored != 0 && std::abs((is_provisional ? -time : time) - state.stored) < step) return;
  store(space);
  if (is_confirmed) tell_siblings(space);
}

void Rebases::store(const SpaceReplica& space) {
  const Millis time = spaces_[space].is_provisional ? -synced_at(space) : synced_at(space);
  if (uses_.local.set(synced_map, space.name, Value(time))) spaces_[space].stored = time;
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
  if (!peer.is_device) return time_at(peer);
  const Link* link = links_.find(space, peer);
  return link ? link->synced_at : std::nullopt;
}

Rebases::Order Rebases::compare(const SpaceReplica& space, const Peer& peer) const {
  if (patience_with(peer) == never || is_system_space(space.name)) return Order::level;
  const std::optional<Millis> there = synced_at(space, peer);
  if (!there) return Order::unknown;
  const Millis here = synced_at(space);
  if (peer.is_device && spaces_[space].is_provisional) return Order::unknown;
  if (here == long_ago && *there == 0) return Order::unknown;  // until the sibling is stale too
  const bool is_close =
      std::abs(*there - here) < whole_millis(patience_with(peer)) / stale_after_parts;
  if (is_close || here == 0 || *there == 0) return Order::level;
  return peer.is_device && here > *there ? Order::ahead : Order::behind;
}

transport::Currency Rebases::currency_for(const SpaceReplica& space, const Peer& peer) {
  transport::Currency currency;
  if (peer.is_device || !std::ranges::count(options().members, peer.name)) currency.stable = uses_.collection.stable(space);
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

}  // namespace rejoin::node
