#include "replica/transfers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "rejoin/crdt/limits.h"

namespace rejoin::node::transfers {

namespace {

constexpr Micros delta_backoff_max = std::chrono::seconds(60);
constexpr std::size_t parts_min = 4;

void start_bytes(Step& step, const Peer& peer, std::string bytes, Clock brings) {
  const CoreOptions& options = step.options();
  const Position barrier = step.replica.log.barrier;
  step.progress(peer).transfer.outgoing = std::make_unique<OutgoingTransfer>(OutgoingTransfer{
      ++step.context().last_transfer, std::move(brings), barrier,
      ChunkSender(std::move(bytes), options.chunk_bytes, options.chunk_window, step.now())});
  step.effects.is_urgent |= barrier == step.node.log.next();
  step.tell_link(peer, LinkEffect::Kind::sends);
}

// Parts are decoded one at a time, which takes less memory.
Delta state_of(const Document& document, const Clock* since, std::size_t part_bytes) {
  Clock common = since != nullptr ? *since : Clock();
  common.meet(document.clock());
  if (common.empty() && document.whole_bytes_estimate() / parts_min >= part_bytes)
    return document.whole_in_parts(part_bytes);
  return since != nullptr ? document.delta_since(*since) : document.whole();
}

bool is_within_bounds(const transport::Chunk& chunk) {
  return chunk.total_bytes > 0 && !chunk.bytes.empty() &&
         chunk.bytes.size() <= transport::chunk_bytes_max &&
         chunk.total_bytes <= limits::delta_bytes_max && chunk.offset <= chunk.total_bytes &&
         chunk.bytes.size() <= chunk.total_bytes - chunk.offset;
}

// The transfer that the chunk belongs to; null if that is over.
IncomingTransfer* transfer_of(Step& step, const Peer& peer, const transport::Chunk& chunk) {
  Progress::Transfer& state = step.progress(peer).transfer;
  if (state.incoming && state.incoming->id == chunk.transfer) return state.incoming.get();
  // A delayed chunk of an older transfer must not end the newer one.
  if (chunk.transfer < std::max(state.last_received, state.incoming ? state.incoming->id : 0))
    return nullptr;
  if (state.incoming) ++step.counters().transfers_abandoned;
  state.incoming =
      std::make_unique<IncomingTransfer>(chunk.transfer, chunk.total_bytes, step.now());
  step.tell_link(peer, LinkEffect::Kind::receives);
  return state.incoming.get();
}

Micros tick_outgoing(Step& step, const Peer& peer, std::unique_ptr<OutgoingTransfer>& outgoing) {
  ChunkSender& chunks = outgoing->chunks;
  const Micros end = chunks.progress_at() + step.options().transfer_timeout;
  if (end <= step.now()) {
    ++step.counters().transfers_abandoned;
    outgoing.reset();
    return never;
  }
  const Micros timeout = step.node.peers.backoff(peer, chunks.timeouts());
  if (const Micros due = chunks.sent_at() + timeout; due > step.now()) return std::min(due, end);
  // While the peer is unreachable, the transfer pauses.
  if (peer.alive && chunks.is_in_flight() &&
      !peer.flow.out.is_busy(Flow::bulk_of(step.replica.id))) {
    chunks.rewind();
  }
  return std::min(step.now() + timeout, end);
}

}  // namespace

// ---- Sending ----

EncodedDelta encode(Delta delta) {
  Clock brings = delta.clock;
  return {std::move(delta).encoded(), std::move(brings)};
}

EncodedDelta encode_state(const Document& document, const Clock* since, std::size_t part_bytes) {
  return encode(state_of(document, since, part_bytes));
}

void start(Step& step, const Peer& peer, EncodedDelta delta) {
  start_bytes(step, peer, std::move(delta.bytes), delta.brings);
  ++step.counters().deltas_sent;
  Delivery& delivery = step.progress(peer).delivery;
  delivery.stop();
  delivery.mark_sent(delta.brings, step.now(), step.node.peers.resend_after(peer));
}

void start_whole(Step& step, const Peer& peer) {
  start(step, peer, encode_state(step.document, nullptr, step.options().part_bytes));
}

void start_page(Step& step, const Peer& peer, std::string bytes) {
  start_bytes(step, peer, std::move(bytes), {});
}

bool send_chunk(Step& step, const Peer& peer) {
  OutgoingTransfer* transfer = step.progress(peer).transfer.outgoing.get();
  if (transfer == nullptr || !step.is_durable(transfer->barrier)) return false;
  if (peer.flow.out.is_waiting(Flow::bulk_of(step.replica.id))) return false;
  ChunkSender& chunks = transfer->chunks;
  const std::uint64_t envelope = Flow::envelope_bytes(step.options(), step.replica.name);
  const std::optional<ChunkRange> chunk = chunks.next(peer.flow.chunk_bytes_max(envelope));
  if (!chunk) return false;
  if (const Micros wait = Pace(peer.flow.pace).wait(chunk->size + envelope, step.now());
      wait > Micros{0}) {
    step.wake_by(step.now() + wait);
    return false;
  }
  step.send(peer,
            transport::Chunk{step.replica.name, transfer->id, chunks.bytes().size(), chunk->offset,
                             chunks.bytes().substr(chunk->offset, chunk->size)});
  chunks.sent(*chunk, step.now());
  step.wake_by(step.now() + step.node.peers.resend_after(peer));
  return true;
}

void on_chunk_ack(Step& step, const Peer& peer, const transport::ChunkAck& message) {
  Progress::Transfer& state = step.progress(peer).transfer;
  if (!state.outgoing || state.outgoing->id != message.transfer) return;
  if (const auto round_trip = state.outgoing->chunks.acknowledged(message.received, step.now())) {
    step.tell_link(peer, LinkEffect::Kind::round_trip, *round_trip);
  }
  if (!state.outgoing->chunks.done()) return;
  const std::unique_ptr<OutgoingTransfer> done = std::move(state.outgoing);
  if (done->clock.empty()) return;
  const Micros interval = step.options().exchange_interval;
  state.delivered = done->clock;
  state.backoff = std::clamp(state.backoff * 2, interval, std::max(delta_backoff_max, interval));
  state.next_at = step.now() + state.backoff;
}

void note_applied(Step& step, const Peer& peer, const Clock& applied) {
  Progress::Transfer& state = step.progress(peer).transfer;
  if (state.delivered.empty() || !applied.includes(state.delivered)) return;
  state.delivered = Clock{};
  state.backoff = state.next_at = Micros{0};
}

// ---- Receiving ----

Received on_chunk(Step& step, const Peer& peer, transport::Chunk& message, bool may_buffer) {
  const CoreOptions& options = step.options();
  Progress::Transfer& state = step.progress(peer).transfer;
  const auto acknowledge = [&](std::uint64_t received) {
    step.send(peer, transport::ChunkAck{message.space, message.transfer, received});
  };
  if (!is_within_bounds(message)) {
    step.malformed(peer, "a chunk is outside the bounds of its transfer");
    return {};
  }
  if (message.transfer == state.last_received) {
    acknowledge(message.total_bytes);
    return {};
  }
  if (message.total_bytes > options.incoming_transfer_bytes_max) {
    if (peer.limit("large", step.now(), options.exchange_interval)) {
      step.malformed(peer, "a transfer of " + std::to_string(message.total_bytes) +
                               " bytes exceeds this node's limit");
    }
    return {};
  }
  if (!step.context().room.may_fit(message.space, message.total_bytes)) {
    // The sender ends the transfer, and starts another at the next report.
    state.incoming.reset();
    state.last_received = std::max(state.last_received, message.transfer);
    acknowledge(message.total_bytes);
    return {.is_too_large = true};
  }
  IncomingTransfer* const transfer = transfer_of(step, peer, message);
  if (transfer == nullptr) return {};
  if (transfer->total != message.total_bytes) {
    step.malformed(peer, "a transfer changed its length");
    return {};
  }
  if (!may_buffer || step.is_log_full()) return {};
  const std::size_t window =
      options.chunk_window * std::max(options.chunk_bytes, message.bytes.size());
  transfer->add(message.offset, std::move(message.bytes), window, step.now());
  acknowledge(transfer->received());
  if (!transfer->complete()) return {};
  state.last_received = transfer->id;
  return {.bytes = std::exchange(state.incoming, nullptr)->take()};
}

Micros tick(Step& step, const Peer& peer) {
  Progress::Transfer& state = step.progress(peer).transfer;
  const Micros next = state.outgoing ? tick_outgoing(step, peer, state.outgoing) : never;
  if (!state.incoming) return next;
  const Micros end = state.incoming->progress_at() + step.options().transfer_timeout;
  if (end > step.now()) return std::min(next, end);
  ++step.counters().transfers_abandoned;
  state.incoming.reset();
  return next;
}

}  // namespace rejoin::node::transfers
