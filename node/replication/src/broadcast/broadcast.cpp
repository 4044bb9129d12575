#include "broadcast/broadcast.h"

#include <algorithm>
#include <utility>

#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "changes.h"
#include "fleet/devices.h"
#include "fleet/rebases.h"
#include "garbage/retirement.h"
#include "membership/interest.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "peers/wall_clocks.h"
#include "scheduler.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/room.h"
#include "timers.h"
#include "transfers/copies.h"

namespace rejoin::node {

namespace {

constexpr Micros sample_age_max = std::chrono::seconds(10);
// For how many exchange intervals a peer that lacked a writer's events gets further ones at once.
constexpr int relay_at_once_intervals = 4;

}  // namespace

Sequence Broadcast::reach(const SpaceReplica& space, const Peer& peer, const ReplicaId& writer) {
  return std::max(delivery(space, peer).sent().get(writer),
                  uses_.holdings.at(space, peer).applied().get(writer));
}

void Broadcast::leave_out(const SpaceReplica& space, const Peer& peer, const Clock& gone) {
  Link* link = links_.find(space, peer);
  if (!link) return;
  for (const auto& [id, last] : gone) {
    link->relay_at_once_until.erase(id);
    link->lazy.erase(id);
    link->enough.erase(id);
  }
}

// ---- In ----

void Broadcast::on_events(const Peer& peer, transport::Events& message) {
  SpaceReplica* found = uses_.visibility.find_for(peer, message.space);
  if (!found) return uses_.interest.tell_absent(peer, message.space);
  SpaceReplica& space = *found;
  Link& link = links_.at(space, peer);
  uses_.exchange.set_lacks(space, peer, false);
  if (!uses_.rebases.is_level(space, peer) || uses_.rebases.is_stale_leaf(space, peer)) return;
  bool stream_broken = false;
  for (const EventPtr& event : message.events) {
    switch (apply(space, event, peer)) {
      case Outcome::applied:
        link.ack_wanted = true;
        break;
      case Outcome::duplicate:
        // It does not know that we have it: an acknowledgement must have been lost.
        if (link.acked.get(event->writer()) >= event->first()) {
          link.acked.set(event->writer(), event->first() - 1);
        }
        link.ack_wanted = link.ack_now = true;
        break;
      case Outcome::missing:
        stream_broken |= event->first() > space.document.seen(event->writer()) + 1;
        if (!space.waiting.add(event, peer.slot, now(), options().waiting_bytes_max)) {
          ++counters().events_waiting_dropped;
        }
        break;
      case Outcome::refused:
        break;
    }
  }
  apply_waiting(space);
  if (!space.waiting.empty()) uses_.reports.note_gap(space, peer, stream_broken);
  if (link.ack_now || !space.durable) want_flush(space);
  if (!space.durable && link.ack_wanted) acknowledge_to_others(space);
  uses_.scheduler.run(space);
}

Broadcast::Outcome Broadcast::apply(SpaceReplica& space, const EventPtr& event, const Peer& from) {
  Holding& holding = uses_.holdings.at(space, from);
  Clock those;
  those.advance(event->id());
  if (space.document.includes(those)) {
    ++counters().events_duplicate;
    if ((!uses_.membership.has_full_mesh() || is_rebasing_leaf()) &&
        holding.applied().get(event->writer()) < event->first()) {
      links_.at(space, from).enough.insert(event->writer());  // it came by another branch
    }
    holding.learn(those, space.document);
    return Outcome::duplicate;
  }
  const ReplicaId self = space.document.self();
  const Sequence claimed =
      event->writer() == self ? event->last() : event->dependencies().get(self);
  if (!uses_.own_ids.allows(space, from, claimed, event->writer() == self)) {
    return Outcome::refused;
  }
  if (space.durable && uses_.log.is_full()) {
    ++counters().events_waiting_dropped;
    return Outcome::refused;
  }
  const bool is_next = event->first() == space.document.seen(event->writer()) + 1;
  if (is_next && !uses_.room.take(space, *event)) return Outcome::refused;
  const Dot left_out{event->writer(), space.document.retired().get(event->writer())};
  const Result<Applied> applied = space.document.apply(*event);
  if (!applied.ok() && is_load_error(applied.error())) {
    uses_.copies.note_load_failure(space, from, applied.error());
    return Outcome::refused;
  }
  if (!applied.ok()) {
    context_.malformed(from.name, space.name, applied.error().message);
    return Outcome::refused;
  }
  if (*applied == Applied::missing) return Outcome::missing;
  if (*applied == Applied::duplicate) return Outcome::duplicate;

  if (uses_.visibility.is_counted(space)) ++counters().events_applied;
  uses_.retirement.named_again(space, left_out);
  if (!context_.clock.observe(event->time(), context_.now.wall_millis)) ++counters().times_ahead;
  uses_.clocks.note_event(space, *event, from);
  holding.learn(event->id());
  if (space.durable) {
    uses_.log.add(space, RecordKind::event, event->encoded());
  }
  space.recent.add(event, 0, from.slot, now());
  for (const Peer& peer : uses_.peers.of(space)) {
    // The entries of many that join together go on together.
    if (peer.slot == from.slot || space.name == members_space) continue;
    // A device sends its events to one hub only.
    const bool has_no_other_way = from.is_device && !is_device();
    if (!has_no_other_way && !relays_at_once(peer, links_.at(space, peer), event->writer())) {
      continue;
    }
    spaces_[space].relays[peer.slot].push_back(event);
    want_flush(space);
  }
  uses_.changes.state(space);
  return Outcome::applied;
}

void Broadcast::apply_waiting(SpaceReplica& space) {
  while (!space.waiting.empty()) {
    const auto ready = space.waiting.take_ready(space.document);
    if (!ready) return;
    const Peer& from = uses_.peers.at(ready->from);
    if (apply(space, ready->event, from) == Outcome::applied) {
      links_.at(space, from).ack_wanted = true;
    }
  }
}

void Broadcast::note_joined(SpaceReplica& space, const Peer& from) {
  links_.at(space, from).ack_wanted = true;
  if (!space.durable) want_flush(space);
}

// ---- Acknowledgements ----

void Broadcast::on_ack(const Peer& peer, const transport::Ack& message) {
  SpaceReplica* found = uses_.visibility.find_for(peer, message.space);
  if (!found) return;
  SpaceReplica& space = *found;
  const bool only_reads = uses_.devices.only_reads(peer, space.name);
  if (!only_reads &&
      !uses_.own_ids.allows(space, peer, message.durable.get(space.document.self()))) {
    return;
  }
  Holding& holding = uses_.holdings.at(space, peer);
  const bool had_to_take_over = holding.must_take_over();
  holding.learn(message.durable, space.document);
  spare_what_is_there(space, peer);
  note_durable_there(space, peer, message.durable);
  Link& link = links_.at(space, peer);
  for (const ReplicaId& writer : message.enough) {
    const bool is_known = space.document.clock().get(writer) > 0;
    if (is_known) link.lazy.insert(writer);
  }
  // The next portion; or what was kept back meanwhile.
  if (link.delivery.goes_on() || (had_to_take_over && !holding.must_take_over())) {
    link.delivery.stop();
    Clock base = link.delivery.sent();
    base.join(holding.applied());
    if (!base.includes(space.sendable_clock())) send_missing(space, peer, base);
  }
  uses_.changes.progressed(space);
}

void Broadcast::spare_what_is_there(const SpaceReplica& space, const Peer& peer) {
  if (uses_.sender.has_events_under_way(space, peer) &&
      uses_.holdings.at(space, peer).has(delivery(space, peer).sent())) {
    uses_.sender.drop_events(space, peer);
  }
}

void Broadcast::note_durable_there(const SpaceReplica& space, const Peer& peer,
                                   const Clock& durable) {
  uses_.holdings.at(space, peer).learn_durable(durable, space.document);
  Measuring& measuring = peers_[peer];
  if (measuring.sample.sequence == 0 || measuring.space != space.index) return;
  if (!durable.includes(measuring.sample)) return;
  uses_.peers.note_round_trip(peer, std::min(now() - measuring.sent_at, sample_age_max));
  measuring.sample = Dot{};
}

// In a large overlay a node has a dozen neighbours, and acknowledges every event to each of them.
// Waiting longer there lets one acknowledgement cover several events.
Micros Broadcast::announce_delay() const {
  return uses_.membership.has_full_mesh() ? options().relay_delay / 4
                                          : options().relay_delay * 5 / 2;
}

Micros Broadcast::relay_wait(const Peer& peer) const {
  return announce_delay() + (options().relay_delay - options().relay_delay / 4) +
         2 * peer.round_trip.estimate();
}

void Broadcast::acknowledge_to_others(SpaceReplica& space) {
  for (const Peer& peer : uses_.peers.all()) {
    if (!peer.alive || !uses_.holdings.find(space, peer) || !uses_.visibility.hears(peer, space))
      continue;
    Link& link = links_.at(space, peer);
    if (link.ack_wanted || link.ack_due != never) continue;
    // Soon enough to keep them from relaying to us what we have.
    link.ack_due = now() + announce_delay();
    uses_.timers.hurry(space, link.ack_due);
  }
}

Micros Broadcast::acknowledge_when_due(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  if (link.ack_due <= now()) send_ack(space, peer);
  return link.ack_due;
}

void Broadcast::note_reported(const SpaceReplica& space, const Peer& peer) {
  KeptClock& acked = links_.at(space, peer).acked;
  acked = space.durable_part();
  acked.share(uses_.holdings.agreed(space));
}

void Broadcast::send_ack(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  const Clock& durable = space.durable_part();
  Clock changed = link.acked.lacks_of(durable);
  link.ack_due = never;
  link.ack_now = false;
  link.ack_wanted = space.durable && durable != space.document.clock();
  if (changed.empty() && link.enough.empty()) return;
  link.acked.join(changed);
  transport::Ack ack{space.name, std::move(changed)};
  const auto count = std::min(link.enough.size(), transport::writers_enough_max);
  const auto told = link.enough.begin() + static_cast<std::ptrdiff_t>(count);
  ack.enough.assign(link.enough.begin(), told);
  link.enough.erase(link.enough.begin(), told);
  uses_.sender.send(peer, std::move(ack), 0);
}

// ---- Out ----

void Broadcast::push_soon(SpaceReplica& space, std::vector<EventPtr> events) {
  std::vector<EventPtr>& own = spaces_[space].own;
  own.insert(own.end(), std::make_move_iterator(events.begin()),
             std::make_move_iterator(events.end()));
  want_flush(space);
}

void Broadcast::withhold_events(const SpaceReplica& space) {
  spaces_[space].withheld = space.document.clock();
}

void Broadcast::became_durable(SpaceReplica& space, bool others) {
  for (const Peer& peer : uses_.peers.of(space)) {
    if (Link* link = links_.find(space, peer)) link->ack_now |= link->ack_wanted;
  }
  if (others) acknowledge_to_others(space);
  want_flush(space);
}

void Broadcast::want_flush(SpaceReplica& space) {
  if (std::exchange(spaces_[space].to_flush, true)) return;
  to_flush_.push_back(&space);
}

void Broadcast::flush() {
  for (SpaceReplica* space : std::exchange(to_flush_, {})) {
    spaces_[*space].to_flush = false;
    push(*space);
    relay_at_once(*space);
    for (const Peer& peer : uses_.peers.of(*space)) {
      const Link* link = links_.find(*space, peer);
      if (!link || (!link->ack_now && (space->durable || !link->ack_wanted))) continue;
      if (peer.alive && uses_.visibility.hears(peer, *space)) send_ack(*space, peer);
    }
  }
}

void Broadcast::push(SpaceReplica& space) {
  std::vector<EventPtr> pushed = std::exchange(spaces_[space].own, {});
  std::erase_if(
      pushed, [&](const EventPtr& event) { return spaces_[space].withheld.includes(event->id()); });
  std::vector<EventPtr> group;
  std::size_t bytes = 0;
  const auto send_group = [&] {
    if (group.empty()) return;
    for (const Peer& peer : uses_.peers.of(space)) {
      if (peer.alive) push_to(space, peer, group);
    }
    group.clear();
    bytes = 0;
  };
  for (EventPtr& event : pushed) {
    const std::size_t size = event->encoded().size();
    const bool fits = bytes + size <= options().push_bytes_max;
    const bool full = !fits || group.size() >= transport::events_max;
    if (!group.empty() && (full || group.back()->writer() != event->writer())) send_group();
    group.push_back(std::move(event));
    bytes += size;
  }
  send_group();
}

bool Broadcast::takes_events(SpaceReplica& space, const Peer& peer) {
  return !uses_.holdings.at(space, peer).must_take_over() &&
         uses_.visibility.may_send_writes(peer, space);
}

// `events` are consecutive ones of one writer.
void Broadcast::push_to(SpaceReplica& space, const Peer& peer,
                        const std::vector<EventPtr>& events) {
  if (!uses_.visibility.hears(peer, space) || !takes_events(space, peer)) return;
  // The next exchange brings what has become of it by then.
  if (uses_.sender.is_crowded(space, peer)) return;
  const Sequence known = reach(space, peer, events.front()->writer());
  // One that misses earlier events could not use these: the next exchange brings it all of them.
  if (known + 1 < events.front()->first() || known >= events.back()->last()) return;
  Measuring& measuring = peers_[peer];
  if (measuring.sample.sequence == 0 || now() - measuring.sent_at > sample_age_max) {
    measuring = {space.index, events.back()->id(), now()};
  }
  const auto first = std::ranges::find_if(
      events, [&](const EventPtr& event) { return event->first() == known + 1; });
  send_events(space, peer, std::vector<EventPtr>(first, events.end()));
}

void Broadcast::send_events(SpaceReplica& space, const Peer& peer,
                            const std::vector<EventPtr>& events) {
  std::vector<EventPtr> group;
  std::size_t bytes = 0;
  const std::size_t bytes_max = uses_.sender.event_bytes_max(peer);
  const auto send_group = [&] {
    if (!group.empty()) {
      uses_.sender.send(peer, transport::Events{space.name, std::move(group)}, 0);
    }
    group.clear();
    bytes = 0;
  };
  for (const EventPtr& event : events) {
    const bool full =
        bytes + event->encoded().size() > bytes_max || group.size() >= transport::events_max;
    if (full) send_group();
    group.push_back(event);
    bytes += event->encoded().size();
    delivery(space, peer).mark_sent(event->id(), now(), uses_.peers.resend_after(peer));
  }
  send_group();
}

bool Broadcast::send_missing(SpaceReplica& space, const Peer& peer, const Clock& base) {
  const Clock have = space.sendable_clock();
  if (!space.recent.bytes_beyond(base, have) || !uses_.visibility.may_send_writes(peer, space)) {
    return false;
  }
  const std::vector<EventPtr> events =
      space.recent.collect(base, have, uses_.log.durable(), options().catchup_bytes_max);
  if (events.empty()) return false;
  ++counters().event_catchups_sent;
  send_events(space, peer, events);
  Delivery& sent = delivery(space, peer);
  sent.mark_caught_up(now(), !sent.sent().includes(have));
  return true;
}

// ---- Relaying ----

// Plumtree (Leitao, Pereira and Rodrigues, "Epidemic Broadcast Trees", 2007), with a tree for each
// writer: events go on at once by all links but those on which they would be the second to come. An
// acknowledgement is the announcement of what one has; who does not announce it in time is sent it
// after all, and its link is a branch again. (A link that is superfluous for one writer is often
// the shortest way for another.)
bool Broadcast::relays_at_once(const Peer& peer, const Link& link, const ReplicaId& writer) const {
  if (is_on_tree(peer)) return peer.alive && !link.lazy.contains(writer);
  const auto until = link.relay_at_once_until.find(writer);
  return until != link.relay_at_once_until.end() && until->second > now();
}

// Leaves do not hear each other, however small the cluster is.
bool Broadcast::is_on_tree(const Peer& peer) const {
  if (peer.is_device) return !is_device();
  return !uses_.membership.has_full_mesh() ||
         (uses_.neighbours.is_leaf(peer) && uses_.rebases.patience_with(peer) != never);
}

void Broadcast::relay_at_once(SpaceReplica& space) {
  for (auto& [slot, events] : std::exchange(spaces_[space].relays, {})) {
    const Peer& peer = uses_.peers.at(slot);
    if (!peer.alive || !uses_.visibility.hears(peer, space) || !takes_events(space, peer)) {
      continue;
    }
    if (uses_.sender.is_crowded(space, peer)) continue;
    Clock taken;
    std::erase_if(events, [&](const EventPtr& event) {
      const ReplicaId& writer = event->writer();
      if (std::max(reach(space, peer, writer), taken.get(writer)) + 1 != event->first()) {
        return true;
      }
      taken.advance(event->id());
      return false;
    });
    counters().events_relayed += events.size();
    send_events(space, peer, events);
  }
}

// It waits for relay_wait(): by the triangle inequality the writer's own copy and its
// acknowledgement have arrived by then, so that in a full mesh no event is sent twice.
Micros Broadcast::relay(SpaceReplica& space, const Peer& peer) {
  if (!takes_events(space, peer)) return never;
  const Micros wait = relay_wait(peer);
  if (uses_.sender.is_crowded(space, peer)) return now() + wait;
  const RecentEvents& recent = space.recent;
  Link& link = links_.at(space, peer);
  std::vector<EventPtr> due;
  Micros next = never;
  Clock taken;  // with what is in `due`
  link.relayed_to = std::max(link.relayed_to, recent.begin_number());
  for (; link.relayed_to < recent.end_number(); ++link.relayed_to) {
    const RecentEvents::Entry& entry = recent.entry(link.relayed_to);
    if (!entry.event || entry.from == RecentEvents::from_here || entry.from == peer.slot) continue;
    if (entry.arrived < peer.alive_since) continue;
    const ReplicaId& writer = entry.event->writer();
    const Sequence known = std::max(reach(space, peer, writer), taken.get(writer));
    // Without the earlier ones it could not use this one: the next exchange brings them together.
    if (known + 1 != entry.event->first()) continue;
    if (now() - entry.arrived < wait) {
      next = entry.arrived + wait;
      break;
    }
    due.push_back(entry.event);
    taken.advance(entry.event->id());
    if (!is_on_tree(peer)) {
      link.relay_at_once_until[writer] =
          now() + relay_at_once_intervals * options().exchange_interval;
    } else {
      link.lazy.erase(writer);
    }
  }
  if (!due.empty()) {
    counters().events_relayed += due.size();
    send_events(space, peer, due);
  }
  return next;
}

}  // namespace rejoin::node
