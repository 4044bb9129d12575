#include "replica/events.h"

#include <algorithm>

#include "replica/copies.h"
#include "replica/push.h"
#include "replica/reports.h"
#include "replica/retired_ids.h"
#include "replica/staleness.h"
#include "replica/writer.h"

namespace rejoin::node::events {

namespace {

enum class Outcome : std::uint8_t { applied, duplicate, missing, refused };

void note_time(Step& step, const Event& event) {
  if (!step.context().clock.observe(event.time(), step.wall_millis()))
    ++step.counters().times_ahead;
}

Outcome apply(Step& step, const EventPtr& event, const Peer& from) {
  Document& document = step.document;
  Progress& progress = step.progress(from);
  const ReplicaId& writer = event->writer();
  Clock writes;
  writes.advance(event->id());
  if (document.includes(writes)) {
    ++step.counters().events_duplicate;
    const bool is_on_tree = !step.holders.has_full_mesh() || step.is_leaf();
    if (is_on_tree && progress.applied().get(writer) < event->first()) {
      progress.relay.to_prune.insert(writer);  // it came by another branch first
    }
    progress.learn(writes, document);
    return Outcome::duplicate;
  }
  const ReplicaId self = document.self();
  const Sequence claimed = writer == self ? event->last() : event->dependencies().get(self);
  if (!writer::accepts_claim(step, from, claimed, writer == self)) return Outcome::refused;
  if (step.replica.is_frozen()) return Outcome::refused;
  if (step.is_log_full()) {
    ++step.counters().events_waiting_dropped;
    return Outcome::refused;
  }
  const bool is_next = event->first() == document.seen(writer) + 1;
  if (is_next && !step.context().room.take(step.replica.name, *event)) return Outcome::refused;
  const Dot retired{writer, document.retired().get(writer)};
  const Result<Applied> applied = document.apply(*event);
  if (!applied.ok()) {
    if (!copies::handle_load_error(step, from, applied.error()))
      step.malformed(from, applied.error().message);
    return Outcome::refused;
  }
  if (*applied == Applied::missing) return Outcome::missing;
  if (*applied == Applied::duplicate) return Outcome::duplicate;

  if (step.is_counted()) ++step.counters().events_applied;
  retired_ids::note_restored(step, retired);
  note_time(step, *event);
  progress.learn(event->id());
  progress.acks.is_wanted = true;
  if (step.replica.durable) step.append(RecordKind::event, event->encoded());
  step.replica.recent.add(event, 0, from.slot, step.now());
  push::queue_relays(step, event, from);
  step.note_state();
  return Outcome::applied;
}

}  // namespace

void on_message(Step& step, const Peer& peer, const transport::Events& message) {
  Replica& replica = step.replica;
  Progress& progress = step.progress(peer);
  // The rebase of a stale leaf may already have changed what its events write.
  if (!staleness::is_level(step, peer) || progress.staleness.is_stale) return;
  Progress::Acks& acks = progress.acks;
  bool has_lost_events = false;
  for (const EventPtr& event : message.events) {
    const Outcome outcome = apply(step, event, peer);
    if (outcome == Outcome::duplicate) {  // an acknowledgement must have been lost
      if (acks.sent.get(event->writer()) >= event->first())
        acks.sent.set(event->writer(), event->first() - 1);
      acks.is_wanted = acks.is_due = true;
    } else if (outcome == Outcome::missing) {
      has_lost_events |= event->first() > step.document.seen(event->writer()) + 1;
      if (!replica.waiting.add(event, peer.slot, step.now(), step.options().waiting_bytes_max)) {
        ++step.counters().events_waiting_dropped;
      }
    }
  }
  apply_waiting(step);
  if (!replica.waiting.empty()) reports::note_gap(step, peer, has_lost_events);
  if (acks.is_due || !replica.durable) step.effects.needs_flush = true;
  if (!replica.durable && acks.is_wanted) push::announce_to_others(step);
}

void apply_waiting(Step& step) {
  WaitingEvents& waiting = step.replica.waiting;
  while (!waiting.empty()) {
    const auto ready = waiting.take_ready(step.document);
    if (!ready) return;
    apply(step, ready->event, step.node.peers.at(ready->from));
  }
}

}  // namespace rejoin::node::events
