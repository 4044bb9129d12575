#include "replica/currency.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "rejoin/crdt/history.h"
#include "replica/collection.h"
#include "replica/reports.h"
#include "replica/schedule.h"
#include "replica/staleness.h"

namespace rejoin::node::currency {

namespace {

using staleness::Millis;

bool is_tracked(const Step& step) { return step.is_leaf() && !step.is_system(); }

bool writes_remove_wins_set(const Event& event) {
  return std::ranges::any_of(paths_of(event), [](const Path& path) {
    return std::ranges::count(path.steps(), Type::remove_wins_set, &rejoin::Step::type) > 0;
  });
}

void store(Step& step) {
  Replica::Staleness& own = step.replica.staleness;
  const bool is_first = own.stored == 0;  // the first record precedes the first message
  own.stored = own.is_provisional ? -own.synced_at : own.synced_at;
  step.effects.cluster.emplace_back(cluster_effect::StoreSyncTime{own.stored, is_first});
}

void tell_siblings(Step& step) {
  for (const Slot slot : step.replica.devices) {
    const Peer& sibling = step.node.peers.at(slot);
    if (sibling.alive) reports::send(step, sibling, true);
  }
}

// A hub's clock may have been corrected, so its time replaces a later one. A sibling's does not.
void advance(Step& step, const Peer& peer, Millis time, bool is_provisional = false) {
  Replica::Staleness& own = step.replica.staleness;
  if (!peer.policy.trusted && time <= own.synced_at) return;
  own.synced_at = time;
  // These reports do not cover the writes that this replica may send from now on.
  for (const Peer& hub : step.node.peers.all()) {
    Progress* progress = step.replica.find(hub);
    if (progress && staleness::is_level(step, hub)) progress->staleness.has_answered = false;
  }
  const bool is_confirmed = std::exchange(own.is_provisional, is_provisional) && !is_provisional;
  const Millis precision = std::max<Millis>(
      1, staleness::whole_millis(peer.policy.patience / staleness::store_every_parts));
  if (own.stored != 0 && std::abs((is_provisional ? -time : time) - own.stored) < precision) return;
  store(step);
  if (is_confirmed) tell_siblings(step);
}

// ---- On a hub ----

void note_caught_up(Step& step, const Peer& peer) {
  if (peer.policy.is_hub) step.progress(peer).staleness.caught_up_at = step.now();
}

void on_leaf_report(Step& step, const Peer& leaf, const transport::Currency& theirs) {
  Progress::Staleness& link = step.progress(leaf).staleness;
  const bool is_stale = theirs.synced_at != 0;
  if (std::exchange(link.is_stale, is_stale) != is_stale) ++link.version;
  if (is_stale) step.replica.waiting.drop_from(leaf.slot);
  if (!staleness::awaits_all_hubs(step, leaf)) return;
  // Their answers advance staleness::complete_until(), for which the leaf waits.
  if (!step.limit("hubs of " + step.replica.name, step.options().exchange_interval / 2)) return;
  for (const Peer& peer : step.node.peers.all()) {
    if (peer.alive && peer.policy.is_hub) reports::ask(step, peer);
  }
}

// ---- On a leaf ----

void on_hub_report(Step& step, const Peer& hub, bool knows_of_staleness) {
  Progress::Staleness& link = step.progress(hub).staleness;
  if (staleness::compare(step, hub) != staleness::Order::behind || staleness::is_uploading(step)) {
    link.has_answered = false;
  } else if (knows_of_staleness && !std::exchange(link.has_answered, true)) {
    reports::send(step, hub, true);
  }
}

// The replica is as current as the mark's time once the peer has everything in the mark.
void confirm_mark(Step& step, const Peer& peer, const Clock& applied, Millis peer_time) {
  auto& mark = step.progress(peer).staleness.mark;
  if (!mark || !applied.includes(step.replica.without_retired(mark->second))) return;
  const Millis marked_at = mark->first;
  mark.reset();
  // The mark may be from before a sync with another hub, or a rebase.
  advance(step, peer, std::max(marked_at, std::min(step.replica.staleness.synced_at, peer_time)));
}

}  // namespace

void restore(Step& step, std::int64_t stored) {
  Replica::Staleness& own = step.replica.staleness;
  own.stored = stored;
  own.synced_at = std::abs(stored);
  own.is_provisional = stored < 0;
}

void on_store_failed(Step& step) { step.replica.staleness.stored = 0; }

void begin_record(Step& step) {
  if (!is_tracked(step) || step.replica.staleness.synced_at != 0) return;
  for (const Peer& hub : step.node.peers.all()) {
    const std::optional<Millis> time = hub.alive ? staleness::synced_at(step, hub) : std::nullopt;
    if (!time) continue;
    return advance(step, hub, *time, true);
  }
}

void on_peer_up(Step& step, const Peer& peer) {
  if (!step.is_leaf()) return;
  peer.policy.trusted ? begin_record(step) : reports::send(step, peer, true);
}

void on_report(Step& step, const Peer& peer, const transport::ClockReport& report,
               const Clock* applied) {
  const transport::Currency& theirs = report.currency;
  const bool has_all = applied != nullptr && step.document.includes(*applied);
  if (!step.is_leaf()) {
    if (has_all && collection::adopts_stability(step))
      collection::adopt_stable(step, theirs.stable);
    if (step.is_system()) return;
    if (has_all) note_caught_up(step, peer);
    if (peer.policy.patience != never) on_leaf_report(step, peer, theirs);
    return;
  }
  if (step.is_system()) return;
  Replica::Staleness& own = step.replica.staleness;
  Progress::Staleness& link = step.progress(peer).staleness;
  if (peer.policy.trusted) {
    on_hub_report(step, peer, theirs.synced_at != 0);
  } else {
    link.synced_at = bounded_millis(theirs.synced_at);
  }
  const std::optional<Millis> time = staleness::synced_at(step, peer);
  if (!time) return;
  // A replica that has shared nothing yet is as current as the first one that it meets.
  if (own.synced_at == 0 || step.document.clock().empty()) {
    advance(step, peer, *time, peer.policy.trusted);
    own.awaits_state = !peer.policy.trusted;
  }
  if (!staleness::is_level(step, peer)) return link.mark.reset();
  if (applied == nullptr) return link.mark.reset();
  confirm_mark(step, peer, *applied, *time);
  if (!has_all) return;
  own.awaits_state = false;
  if (step.is_device()) collection::adopt_stable(step, theirs.stable);
  if (peer.policy.trusted && own.is_provisional) advance(step, peer, own.synced_at);
  if (!link.mark) link.mark.emplace(*time, step.document.clock());
  confirm_mark(step, peer, *applied, *time);
}

void on_agreement(Step& step, const Peer& peer) {
  if (step.is_system()) return;
  if (!step.is_leaf()) return note_caught_up(step, peer);
  Replica::Staleness& own = step.replica.staleness;
  if (const std::optional<Millis> time = staleness::synced_at(step, peer))
    advance(step, peer, *time);
  own.awaits_state = false;
  // Equal replicas are equally current, whatever the sibling last reported.
  if (!peer.policy.trusted && !own.is_provisional)
    step.progress(peer).staleness.synced_at = own.synced_at;
}

// A leaf that writes without a pause is always ahead of the hub's summary. Its own digests arrive
// after its events and match, so the hub has no reason to report.
void on_digest_sent(Step& step, const Peer& peer) {
  if (!is_tracked(step) || !peer.policy.trusted || !staleness::is_level(step, peer)) return;
  const std::optional<Millis> time = staleness::synced_at(step, peer);
  const Millis ask_after =
      staleness::whole_millis(peer.policy.patience) / staleness::ask_after_parts;
  if (time && *time - step.replica.staleness.synced_at >= ask_after) reports::ask(step, peer);
}

// A replica that has never had the others' state can lack a removal of any age, which only some of
// them have collected. Its additions to remove-wins sets must therefore go through a rebase.
void on_commit(Step& step, const Event& event) {
  if (!is_tracked(step)) return;
  Replica::Staleness& own = step.replica.staleness;
  const bool has_had_state = own.synced_at != 0 && !own.is_provisional && !own.awaits_state;
  if (has_had_state || own.synced_at == staleness::long_ago || !writes_remove_wins_set(event))
    return;
  own.synced_at = staleness::long_ago;
  store(step);
  tell_siblings(step);
}

void on_rebased(Step& step, const Peer& peer) {
  ++step.counters().rebases;
  // A rebase adopts sequences whole, with tombstones that may have been collected here before.
  step.replica.garbage.is_new = true;
  schedule::collection(step);
  Progress::Staleness& link = step.progress(peer).staleness;
  link.has_answered = false;
  const std::optional<Millis> asked_at = std::exchange(link.asked_at, {});
  advance(step, peer, asked_at.value_or(staleness::synced_at(step, peer).value_or(0)));
  reports::ask_again(step, peer);
  tell_siblings(step);
}

}  // namespace rejoin::node::currency
