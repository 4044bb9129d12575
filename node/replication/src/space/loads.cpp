#include "space/loads.h"

#include "broadcast/broadcast.h"
#include "fleet/rebases.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "space/cache.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {

std::size_t event_bytes(const transport::Events& message) {
  std::size_t bytes = sizeof(message);
  for (const EventPtr& event : message.events) bytes += event->encoded().size();
  return bytes;
}

}  // namespace

void Loads::on_events(const Peer& peer, transport::Events& message) {
  SpaceReplica* space = uses_.visibility.find_for(peer, message.space);
  const bool is_loading = space != nullptr && !std::as_const(spaces_)[*space].loading.empty();
  if (!is_loading && (space == nullptr || !has_evicted(space->document))) {
    return uses_.broadcast.on_events(peer, message);
  }
  if (is_loading && held_bytes_ > options().waiting_bytes_max) {
    counters().events_waiting_dropped += message.events.size();
    return;
  }
  held_bytes_ += event_bytes(message);
  spaces_[*space].later.push_back(
      {peer.slot, peer.epoch, uses_.rebases.staleness_version(*space, peer), std::move(message)});
  if (!is_loading) advance(*space, false);
}

void Loads::loaded(Load& load) {
  if (SpaceReplica* space = uses_.spaces.find(load.space)) {
    advance(*space, install(*space, load.prefetch));
  }
}

// Returns whether the events need another prefetch.
bool Loads::install(SpaceReplica& space, Prefetch& prefetch) {
  const Result<bool> needs_more = prefetch.install(space.document);
  if (needs_more) return *needs_more;
  // The peers send them again. Other errors are dealt with when an event is applied.
  if (needs_more.error().code == ErrorCode::io) {
    context_.load_failed(space.name, needs_more.error());
    release(spaces_[space].loading);
  }
  return false;
}

void Loads::advance(SpaceReplica& space, bool needs_more) {
  State& state = spaces_[space];
  for (;;) {
    if (!needs_more || state.rounds == Prefetch::rounds_max) {
      bool is_first = true;
      for (Held& held : release(state.loading)) {
        const Peer& peer = uses_.peers.at(held.slot);
        if (peer.epoch != held.epoch) continue;
        // A leaf that has rebased in the meantime has withdrawn what these events insert.
        if (uses_.rebases.staleness_version(space, peer) != held.staleness_version) continue;
        if (!std::exchange(is_first, false)) uses_.cache.trim();
        const Status applied =
            catch_load_error([&] { uses_.broadcast.on_events(peer, held.message); });
        if (!applied) context_.load_failed(space.name, applied.error());
      }
      if (state.later.empty()) return;
      state.loading = std::exchange(state.later, {});
      state.rounds = 0;
    }
    ++state.rounds;
    Prefetch prefetch;
    for (const Held& held : state.loading) {
      for (const EventPtr& event : held.message.events) {
        if (event->last() > space.document.seen(event->writer())) {
          prefetch.add(space.document, *event);
        }
      }
    }
    if (!prefetch.read_cached()) {
      ++counters().loads_awaited;
      requested_.push_back({space.name, std::move(prefetch)});
      return;
    }
    needs_more = install(space, prefetch);
  }
}

std::vector<Loads::Held> Loads::release(std::vector<Held>& held) {
  for (const Held& one : held) held_bytes_ -= event_bytes(one.message);
  return std::exchange(held, {});
}

void Loads::on_close(const SpaceReplica& space) {
  release(spaces_[space].loading);
  release(spaces_[space].later);
}

}  // namespace rejoin::node
