#include "replica/replica.h"

#include "rejoin/crdt/codec.h"

namespace rejoin::node {

namespace {
Replica::Kind kind_of_space(std::string_view name) {
  if (name == members_space) return Replica::Kind::members;
  if (name == devices_space) return Replica::Kind::devices;
  return name == local_space ? Replica::Kind::local : Replica::Kind::user;
}
}  // namespace

StateHash combine_hashes(const StateHash& a, const StateHash& b, std::string_view name) {
  std::string bytes;
  Writer out(bytes);
  for (const std::uint64_t word : {a.low, a.high, b.low, b.high}) out.fixed64(word);
  out.raw(name);
  return hash_bytes(bytes);
}

Replica::Replica(std::string name_in, SpaceId id_in, bool durable_in, Document document_in,
                 std::size_t recent_bytes_max)
    : name(std::move(name_in)),
      id(id_in),
      kind(kind_of_space(name)),
      durable(durable_in),
      recent(recent_bytes_max),
      document_(std::move(document_in)) {}

void Replica::describe(State& state) const {
  if (lent.is_out) {
    state = lent.state;
    return;
  }
  state.clock = document_.clock();
  state.hash = document_.hash();
  state.writer = document_.self();
  state.cells = document_.cell_count();
  state.touches = document_.touch_count();
}

// ---- Peers ----

Progress* Replica::find(const Peer& peer) const {
  const auto found = progress_.find(peer.slot);
  const bool is_current = found != progress_.end() && found->second->epoch == peer.epoch;
  return is_current ? found->second.get() : nullptr;
}

Progress& Replica::progress(const Peer& peer) {
  if (Progress* known = find(peer)) return *known;
  Progress& fresh = *(progress_[peer.slot] = std::make_unique<Progress>());
  fresh.epoch = peer.epoch;
  return fresh;
}

bool Replica::is_absent_at(const Peer& peer) const {
  const Progress* known = find(peer);
  return known != nullptr && known->is(Progress::State::absent);
}

// ---- Clocks ----

Clock Replica::sendable_clock() const {
  Clock clock = document().clock();
  for (const auto& [position, event] : log.held) {
    if (clock.get(event->writer()) >= event->first())
      clock.set(event->writer(), event->first() - 1);
    if (event->writer() == document().self()) break;  // the events of former ids come first
  }
  return clock;
}

bool Replica::is_durable(const Dot& write, Position durable_position) const {
  if (document().retired().includes(write)) return log.retired_barrier <= durable_position;
  return durable_clock().includes(write);
}

Clock Replica::without_retired(Clock clock) const {
  const Clock& retired = document().retired();
  if (retired.empty()) return clock;
  Clock rest;
  for (const auto& [writer_id, sequence] : clock) {
    if (retired.get(writer_id) == 0) rest.set(writer_id, sequence);
  }
  return rest;
}

bool Replica::includes(const Clock& clock, const StateHash& retired) const {
  const auto seen = document().seen_there(clock, retired);
  return seen && document().includes(seen->clock);
}

const StateHash& Replica::digest() {
  if (cached_digest) return *cached_digest;
  StateHash stored = durable_clock().fingerprint();
  stored += document().retired_hash();
  return cached_digest.emplace(combine_hashes(document().fingerprint(), stored));
}

const char* Replica::check(Position node_barrier, Position durable_position) const {
  const Clock& clock = document().clock();
  const ReplicaId self = document().self();
  if (!clock.includes(durable_clock())) return "more is durable than was applied";
  if (kind != Kind::local && log.barrier > node_barrier) {
    return "the positions of the durability barrier are out of order";
  }
  if (durable && log.held.empty() && clock.get(self) != log.durable.get(self) &&
      log.barrier <= durable_position) {
    return "own writes that are not durable are not counted as such";
  }
  return clock.includes(sendable_clock()) ? nullptr : "more may be sent than was applied";
}

}  // namespace rejoin::node
