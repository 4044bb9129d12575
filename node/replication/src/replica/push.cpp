#include "replica/push.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "replica/staleness.h"
#include "replica/writer.h"

namespace rejoin::node::push {

namespace {

constexpr Micros sample_age_max = std::chrono::seconds(10);
// For how many exchange intervals a peer that missed a writer's events gets further ones at once.
constexpr int eager_intervals = 4;

// The writer's last write that the peer has, if everything that was sent arrives.
Sequence reach(const Progress& progress, const ReplicaId& writer) {
  return std::max(progress.delivery.sent().get(writer), progress.applied().get(writer));
}

bool takes_events(Step& step, const Peer& peer) {
  return !step.progress(peer).must_take_over(step.document) &&
         staleness::may_send_writes(step, peer);
}

// More events would only wait. An anti-entropy round sends their result once there is room.
bool is_crowded(Step& step, const Peer& peer) {
  const bool is_full = peer.flow.out.is_full(Flow::events_of(step.replica.id));
  if (is_full) step.tell_link(peer, LinkEffect::Kind::events_skipped);
  return is_full;
}

bool is_open(Step& step, const Peer& peer) {
  return step.replica.reaches(peer) && takes_events(step, peer) && !is_crowded(step, peer);
}

void send_events(Step& step, const Peer& peer, std::span<const EventPtr> events) {
  const std::size_t bytes_max =
      std::min(step.options().push_bytes_max, peer.flow.out.portion_bytes());
  const Micros resend_after = step.node.peers.resend_after(peer);
  Delivery& delivery = step.progress(peer).delivery;
  while (!events.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < std::min(events.size(), transport::events_max); ++count) {
      bytes += events[count]->encoded().size();
      if (bytes > bytes_max && count > 0) break;
      delivery.mark_sent(events[count]->id(), step.now(), resend_after);
    }
    const auto group = events.first(count);
    step.send(peer, transport::Events{step.replica.name, {group.begin(), group.end()}});
    events = events.subspan(count);
  }
}

// `events` are consecutive ones of one writer.
void push_to(Step& step, const Peer& peer, std::span<const EventPtr> events) {
  Progress& progress = step.progress(peer);
  const Sequence known = reach(progress, events.front()->writer());
  // A peer that misses earlier events could not apply these. The next round sends it all of them.
  const auto first =
      std::ranges::find(events, known + 1, [](const EventPtr& event) { return event->first(); });
  if (first == events.end()) return;
  if (progress.sample.sequence == 0 || step.now() - progress.sampled_at > sample_age_max) {
    progress.sample = events.back()->id();
    progress.sampled_at = step.now();
  }
  send_events(step, peer, {first, events.end()});
}

void push_own(Step& step) {
  std::vector<EventPtr> own = std::exchange(step.replica.push.own, {});
  std::erase_if(
      own, [&](const EventPtr& event) { return step.replica.push.withheld.includes(event->id()); });
  for (auto begin = own.begin(); begin != own.end();) {
    const auto end = std::find_if(begin, own.end(), [&](const EventPtr& event) {
      return event->writer() != (*begin)->writer();
    });
    for (const Peer& peer : step.audience()) {
      if (is_open(step, peer)) push_to(step, peer, {begin, end});
    }
    begin = end;
  }
}

// Plumtree (Leitao, Pereira and Rodrigues, "Epidemic Broadcast Trees", 2007), with a tree for each
// writer, because a link that is redundant for one writer is often the shortest path for another.
// Acknowledgements serve as its announcements.
bool is_eager(Step& step, const Peer& peer, const ReplicaId& writer) {
  const Progress::Relay& relay = step.progress(peer).relay;
  if (peer.policy.on_tree) return peer.alive && !relay.lazy.contains(writer);
  const auto until = relay.eager_until.find(writer);
  return until != relay.eager_until.end() && until->second > step.now();
}

void relay_eagerly(Step& step) {
  for (auto& [slot, events] : std::exchange(step.replica.push.relays, {})) {
    const Peer& peer = step.node.peers.at(slot);
    if (!is_open(step, peer)) continue;
    const Progress& progress = step.progress(peer);
    Clock taken;
    std::erase_if(events, [&](const EventPtr& event) {
      const ReplicaId& writer = event->writer();
      const bool is_next =
          std::max(reach(progress, writer), taken.get(writer)) + 1 == event->first();
      if (is_next) taken.advance(event->id());
      return !is_next;
    });
    step.counters().events_relayed += events.size();
    send_events(step, peer, events);
  }
}

// Relays the events that the peer has not acknowledged after relay_wait(). By the triangle
// inequality, the writer's own copy has been acknowledged by then, so a full mesh sends none twice.
Micros relay_missed(Step& step, const Peer& peer) {
  if (!takes_events(step, peer)) return never;
  const Micros wait = step.node.peers.relay_wait(peer);
  if (is_crowded(step, peer)) return step.now() + wait;
  const RecentEvents& recent = step.replica.recent;
  Progress& progress = step.progress(peer);
  Progress::Relay& relay = progress.relay;
  std::vector<EventPtr> due;
  Clock taken;
  Micros next = never;
  relay.next = std::max(relay.next, recent.begin_number());
  for (; relay.next < recent.end_number(); ++relay.next) {
    const RecentEvents::Entry& entry = recent.entry(relay.next);
    if (!entry.event || entry.from == RecentEvents::from_here || entry.from == peer.slot) continue;
    if (entry.arrived < peer.alive_since) continue;
    const ReplicaId& writer = entry.event->writer();
    if (std::max(reach(progress, writer), taken.get(writer)) + 1 != entry.event->first()) continue;
    if (step.now() - entry.arrived < wait) {
      next = entry.arrived + wait;
      break;
    }
    due.push_back(entry.event);
    taken.advance(entry.event->id());
    if (peer.policy.on_tree) {
      relay.lazy.erase(writer);
    } else {
      relay.eager_until[writer] = step.now() + eager_intervals * step.options().exchange_interval;
    }
  }
  step.counters().events_relayed += due.size();
  if (!due.empty()) send_events(step, peer, due);
  return next;
}

void send_ack(Step& step, const Peer& peer) {
  Progress& progress = step.progress(peer);
  Progress::Acks& acks = progress.acks;
  const Clock& durable = step.replica.durable_clock();
  Clock changed = acks.sent.lacks_of(durable);
  acks.due_at = never;
  acks.is_due = false;
  acks.is_wanted = step.replica.durable && durable != step.document.clock();
  auto& to_prune = progress.relay.to_prune;
  if (changed.empty() && to_prune.empty()) return;
  acks.sent.join(changed);
  const auto count = std::min(to_prune.size(), transport::writers_enough_max);
  const auto end = to_prune.begin() + static_cast<std::ptrdiff_t>(count);
  step.send(peer, transport::Ack{step.replica.name, std::move(changed), {to_prune.begin(), end}});
  to_prune.erase(to_prune.begin(), end);
}

}  // namespace

// ---- Events ----

void queue_own(Step& step, EventPtr event) {
  step.replica.push.own.push_back(std::move(event));
  step.effects.needs_flush = true;
}

void queue_relays(Step& step, const EventPtr& event, const Peer& from) {
  // The entries of many members that join together are relayed together.
  if (step.replica.kind == Replica::Kind::members) return;
  for (const Peer& peer : step.audience()) {
    if (peer.slot == from.slot) continue;
    if (!from.policy.dependent && !is_eager(step, peer, event->writer())) continue;
    step.replica.push.relays[peer.slot].push_back(event);
    step.effects.needs_flush = true;
  }
}

void flush(Step& step) {
  push_own(step);
  if (!step.replica.push.relays.empty()) relay_eagerly(step);
  for (const Peer& peer : step.audience()) {
    const Progress* progress = step.replica.find(peer);
    const bool is_due =
        progress && (progress->acks.is_due || (!step.replica.durable && progress->acks.is_wanted));
    if (is_due && step.replica.reaches(peer)) send_ack(step, peer);
  }
}

bool send_missing(Step& step, const Peer& peer, const Clock& base) {
  const RecentEvents& recent = step.replica.recent;
  const Clock have = step.replica.sendable_clock();
  if (!recent.bytes_beyond(base, have) || !staleness::may_send_writes(step, peer)) return false;
  const std::vector<EventPtr> events =
      recent.collect(base, have, step.node.log.durable(), step.options().catchup_bytes_max);
  if (events.empty()) return false;
  ++step.counters().event_catchups_sent;
  send_events(step, peer, events);
  Progress& progress = step.progress(peer);
  Delivery& delivery = progress.delivery;
  const KeptClock* previous =
      delivery.caught_up_since(step.now() - step.node.peers.resend_after(peer));
  delivery.mark_caught_up(step.now(), !delivery.sent().includes(have),
                          previous != nullptr && !progress.has(*previous));
  return true;
}

// ---- Acknowledgements ----

void note_durable(Step& step, bool of_others) {
  for (const Peer& peer : step.audience()) {
    if (Progress* progress = step.replica.find(peer))
      progress->acks.is_due |= progress->acks.is_wanted;
  }
  if (of_others) announce_to_others(step);
  step.effects.needs_flush = true;
}

// Soon enough to keep them from relaying the same events here.
void announce_to_others(Step& step) {
  for (const Peer& peer : step.node.peers.all()) {
    Progress* progress = step.replica.find(peer);
    if (!progress || !step.replica.reaches(peer)) continue;
    if (progress->acks.is_wanted || progress->acks.due_at != never) continue;
    progress->acks.due_at = step.now() + step.node.peers.announce_delay();
    step.wake_by(progress->acks.due_at);
  }
}

void on_ack(Step& step, const Peer& peer, const transport::Ack& message) {
  const bool may_write = peer.policy.may_write(step.replica.name);
  if (may_write && !writer::accepts_claim(step, peer, message.durable.get(step.document.self())))
    return;
  Progress& progress = step.progress(peer);
  const bool had_to_take_over = progress.must_take_over(step.document);
  progress.learn(message.durable, step.document);
  note_received(step, peer, &message.durable);
  for (const ReplicaId& writer : message.enough) {
    if (step.document.clock().get(writer) > 0) progress.relay.lazy.insert(writer);
  }
  // Sends the next portion of a catch-up, or the events that waited for the takeover.
  if (progress.delivery.has_more() ||
      (had_to_take_over && !progress.must_take_over(step.document))) {
    progress.delivery.stop();
    Clock base = progress.delivery.sent();
    base.join(progress.applied());
    if (!base.includes(step.replica.sendable_clock())) send_missing(step, peer, base);
  }
  step.effects.has_progressed = true;
}

void note_received(Step& step, const Peer& peer, const Clock* durable) {
  Progress& progress = step.progress(peer);
  // The events that still wait for the link may have reached it through other peers.
  if (peer.flow.out.is_busy(Flow::events_of(step.replica.id)) &&
      progress.has(progress.delivery.sent())) {
    step.tell_link(peer, LinkEffect::Kind::events_obsolete);
  }
  if (durable == nullptr) return;
  progress.learn_durable(*durable, step.document);
  if (progress.sample.sequence == 0 || !durable->includes(progress.sample)) return;
  progress.sample = Dot{};
  if (progress.sampled_at < peer.alive_since) return;  // it includes an outage
  step.tell_link(peer, LinkEffect::Kind::round_trip,
                 std::min(step.now() - progress.sampled_at, sample_age_max));
}

Micros tick(Step& step, const Peer& peer) {
  const Progress::Acks& acks = step.progress(peer).acks;
  if (acks.due_at <= step.now()) send_ack(step, peer);
  return std::min(acks.due_at, relay_missed(step, peer));
}

}  // namespace rejoin::node::push
