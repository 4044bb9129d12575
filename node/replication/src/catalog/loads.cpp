#include "catalog/loads.h"

#include "host/hosting.h"
#include "host/paging.h"
#include "replica/machine.h"

namespace rejoin::node {

namespace {
std::size_t event_bytes(const transport::Events& message) {
  std::size_t bytes = sizeof(message);
  for (const EventPtr& event : message.events) bytes += event->encoded().size();
  return bytes;
}
}  // namespace

void Loads::on_events(OpenSpace& space, const Peer& peer, transport::Events& message) {
  Replica& replica = space.replica;
  const bool is_loading = queues_.contains(replica.id);
  if (!is_loading && !has_evicted(replica.document()))
    return uses_.driver.run(space, machine::on_events, peer, message);
  if (is_loading && held_bytes_ > options().waiting_bytes_max) {
    counters().events_waiting_dropped += message.events.size();
    return;
  }
  held_bytes_ += event_bytes(message);
  queues_[replica.id].later.push_back(
      {peer.slot, peer.epoch, replica.progress(peer).staleness.version, std::move(message)});
  if (!is_loading) advance(space, false);
}

void Loads::loaded(Load& load) {
  if (OpenSpace* space = uses_.catalog.find(load.space))
    advance(*space, install(*space, load.prefetch));
}

// Returns whether the events need another prefetch.
bool Loads::install(OpenSpace& space, Prefetch& prefetch) {
  const Result<bool> needs_more = prefetch.install(space.replica.document());
  if (needs_more) return *needs_more;
  // The peers send them again. Other errors are dealt with when an event is applied.
  if (needs_more.error().code == ErrorCode::io) {
    load_failed(space.replica.name, needs_more.error());
    release(queues_[space.replica.id].loading);
  }
  return false;
}

void Loads::deliver(OpenSpace& space, const std::vector<Held>& messages) {
  bool is_first = true;
  for (const Held& held : messages) {
    const Peer& peer = uses_.peers.at(held.slot);
    if (peer.epoch != held.epoch || !peer.policy.may_read(space.replica.name)) continue;
    // A leaf that has rebased in the meantime may have changed what these events write.
    if (space.replica.progress(peer).staleness.version != held.staleness_version) continue;
    if (!std::exchange(is_first, false)) uses_.cache.trim();
    const Status applied = catch_load_error(
        [&] { uses_.driver.run(space, machine::on_held_events, peer, held.message); });
    if (!applied) load_failed(space.replica.name, applied.error());
  }
}

void Loads::advance(OpenSpace& space, bool needs_more) {
  const Replica& replica = space.replica;
  Queue& queue = queues_[replica.id];
  bool has_delivered = false;
  for (;;) {
    if (!needs_more || queue.rounds == Prefetch::rounds_max) {
      has_delivered |= !queue.loading.empty();
      deliver(space, release(queue.loading));
      if (queue.later.empty()) {
        forget(space);
        break;
      }
      queue.loading = std::exchange(queue.later, {});
      queue.rounds = 0;
    }
    ++queue.rounds;
    Prefetch prefetch;
    for (const Held& held : queue.loading) {
      for (const EventPtr& event : held.message.events) {
        if (event->last() > replica.document().seen(event->writer()))
          prefetch.add(replica.document(), *event);
      }
    }
    if (!prefetch.read_cached()) {
      ++counters().loads_awaited;
      requested_.push_back({replica.name, std::move(prefetch)});
      break;
    }
    needs_more = install(space, prefetch);
  }
  if (!has_delivered) return;
  const Status ticked = catch_load_error([&] { uses_.driver.run(space, machine::tick); });
  if (!ticked) load_failed(replica.name, ticked.error());
}

std::vector<Loads::Held> Loads::release(std::vector<Held>& held) {
  for (const Held& one : held) held_bytes_ -= event_bytes(one.message);
  return std::exchange(held, {});
}

void Loads::forget(const OpenSpace& space) {
  auto queue = queues_.extract(space.replica.id);
  if (!queue) return;
  release(queue.mapped().loading);
  release(queue.mapped().later);
}

}  // namespace rejoin::node
