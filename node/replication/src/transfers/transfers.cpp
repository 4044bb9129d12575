#include "transfers/transfers.h"

#include <algorithm>

#include "broadcast/broadcast.h"
#include "catch_up/comparisons.h"
#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "changes.h"
#include "fleet/devices.h"
#include "fleet/rebases.h"
#include "garbage/retirement.h"
#include "membership/interest.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "rejoin/crdt/hosting.h"
#include "rejoin/crdt/limits.h"
#include "scheduler.h"
#include "sending/sender.h"
#include "space/log.h"
#include "space/own_ids.h"
#include "space/room.h"
#include "space/spaces.h"
#include "space/sync_window.h"
#include "timers.h"
#include "transfers/copies.h"

namespace rejoin::node {

namespace {
constexpr Micros transfer_pause_max = std::chrono::seconds(60);
// Of a message that carries a chunk: at most so much is not the chunk, beside the names.
constexpr std::uint64_t chunk_envelope_bytes = 224;
// Devices have slots of their own, so that they cannot hold up the members.
constexpr std::size_t device_slots_factor = 16;
constexpr std::size_t transfers_per_slot_max = 64;
bool is_large(const SpaceReplica& space, const CoreOptions& options) {
  return space.document.whole_bytes_estimate() / 4 >= options.part_bytes;
}
}  // namespace

// ---- Beginning ----

bool Transfers::has_room_for_device(const Peer& device) const {
  std::size_t slots = 0, own_slots = 0, bytes = 0;
  for (const auto& [index, slot] : out_) {
    const Peer& peer = uses_.peers.at(slot);
    if (!peer.is_device) continue;
    const SpaceReplica& space = uses_.spaces.at(index);
    const Link* link = links_.find(space, peer);
    ++slots;
    own_slots += peer.name == device.name ? 1 : 0;
    bytes += link && link->outgoing ? link->outgoing->bytes().size()
                                    : space.document.cell_count() * OutgoingComparison::cell_bytes;
  }
  return own_slots < slots_per_device &&
         slots < options().outgoing_transfers_max * device_slots_factor &&
         (slots == 0 || bytes < options().delta_bytes_max / 2);
}

// Slots bound memory, so a delta that is smaller than a chunk takes only that fraction of one.
bool Transfers::has_room_for_member() const {
  const std::size_t slot_bytes = options().chunk_bytes;
  std::size_t bytes = 0;
  for (const auto& [index, slot] : out_) {
    const Peer& peer = uses_.peers.at(slot);
    if (peer.is_device) continue;
    const Link* link = links_.find(uses_.spaces.at(index), peer);
    const std::size_t size = link && link->outgoing ? link->outgoing->bytes().size() : slot_bytes;
    bytes += std::clamp(size, slot_bytes / transfers_per_slot_max, slot_bytes);
  }
  return bytes / slot_bytes < options().outgoing_transfers_max;
}

bool Transfers::make_room(const Peer& for_peer) {
  const Spaces& spaces = uses_.spaces;
  std::erase_if(out_, [&](const auto& at) {
    return !is_sending(spaces.at(at.first), uses_.peers.at(at.second));
  });
  if (for_peer.is_device) return has_room_for_device(for_peer);
  while (!has_room_for_member()) {
    if (!abandon_stalled()) return false;
  }
  return true;
}

bool Transfers::abandon_stalled() {
  // A short outage costs no transfer, so that peers on flapping links do not displace each other.
  const auto stalled = std::ranges::find_if(out_, [&](const auto& at) {
    const Peer& peer = uses_.peers.at(at.second);
    return !peer.is_device && !peer.alive &&
           uses_.peers.silent_for(&peer) >= options().transfer_timeout / 4;
  });
  if (stalled == out_.end()) return false;
  const SpaceReplica& space = uses_.spaces.at(stalled->first);
  const Peer& peer = uses_.peers.at(stalled->second);
  links_.at(space, peer).outgoing.reset();
  uses_.comparisons.stop_sending(space, peer);
  ++counters().transfers_abandoned;
  out_.erase(stalled);
  return true;
}

bool Transfers::is_sending(const SpaceReplica& space, const Peer& peer) const {
  const Link* link = links_.find(space, peer);
  return (link && link->outgoing) || uses_.comparisons.is_sending(space, peer);
}

void Transfers::start(SpaceReplica& space, const Peer& peer, Delta delta) {
  const Clock has_then = delta.clock;
  start(space, peer, std::move(delta).encoded(), has_then);
  ++counters().deltas_sent;
  Delivery& delivery = uses_.broadcast.delivery(space, peer);
  delivery.stop();
  delivery.mark_sent(has_then, now(), uses_.peers.resend_after(peer));
}

void Transfers::start_whole(SpaceReplica& space, const Peer& peer) {
  start(space, peer,
        is_large(space, options()) ? space.document.whole_in_parts(options().part_bytes)
                                      : space.document.whole());
}

void Transfers::start_since(SpaceReplica& space, const Peer& peer, const Clock& reported) {
  Clock common = reported;
  common.meet(space.document.clock());
  const bool in_parts = common.empty() && is_large(space, options());
  start(space, peer,
        in_parts ? space.document.whole_in_parts(options().part_bytes)
                 : space.document.delta_since(reported));
}

void Transfers::start_bytes(SpaceReplica& space, const Peer& peer, std::string bytes) {
  start(space, peer, std::move(bytes), {});
}

void Transfers::start(SpaceReplica& space, const Peer& peer, std::string bytes, Clock has_then) {
  links_.at(space, peer).outgoing = std::make_unique<OutgoingTransfer>(
      ++last_, std::move(bytes), std::move(has_then), space.gate(), options().chunk_bytes,
      options().chunk_window, now());
  uses_.window.end_for(space.gate());
  count(space, peer);
}

bool Transfers::may_begin(const SpaceReplica& space, const Peer& peer) const {
  const Link* link = links_.find(space, peer);
  return !link || now() >= link->next_at;
}

void Transfers::note_shown(const SpaceReplica& space, const Peer& peer, const Clock& applied) {
  Link& link = links_.at(space, peer);
  if (link.transferred.empty() || !applied.includes(link.transferred)) return;
  link.transferred = Clock{};
  link.pause = link.next_at = Micros{0};
}

void Transfers::on_close(const SpaceReplica& space) {
  const auto is_of_space = [&](const auto& at) { return at.first == space.index; };
  std::erase_if(out_, is_of_space);
  std::erase_if(in_, is_of_space);
}

void Transfers::on_reset(const Peer& peer) {
  for (const SpaceReplica* space : uses_.peers.spaces_of(peer)) {
    const Link* link = links_.find(*space, peer);
    const bool ends =
        (link && (link->outgoing || link->incoming)) || uses_.comparisons.is_sending(*space, peer);
    if (ends) ++counters().transfers_abandoned;
  }
}

// ---- Sending ----

bool Transfers::send_chunks() {
  bool any = false;
  // In turns, so that none waits for another's end.
  for (std::size_t at = 0; at < out_.size();) {
    const auto [index, slot] = out_[at];
    if (!send_chunk(uses_.spaces.at(index), uses_.peers.at(slot))) {
      ++at;
      continue;
    }
    any = true;
    const auto served = out_.begin() + static_cast<std::ptrdiff_t>(at);
    std::rotate(served, served + 1, out_.end());
    at = 0;
  }
  return any;
}

// False when there is none to send now.
bool Transfers::send_chunk(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  if (!link.outgoing) return false;
  OutgoingTransfer& transfer = *link.outgoing;
  if (transfer.gate > uses_.log.durable()) {
    return false;
  }
  Sender& sender = uses_.sender;
  const std::uint64_t envelope =
      chunk_envelope_bytes + options().cluster.size() + options().name.size() + space.name.size();
  // One at a time waits for the link.
  if (sender.is_bulk_waiting(space, peer)) return false;
  const auto chunk =
      transfer.next(sender.chunk_bytes_max(peer, envelope));
  if (!chunk) return false;
  const Micros wait = sender.wait_for_budget(peer, chunk->size + envelope);
  if (wait > Micros{0}) {
    uses_.timers.hurry(space, now() + wait);
    return false;
  }
  sender.send(peer,
              transport::Chunk{space.name, transfer.id, transfer.bytes().size(), chunk->offset,
                               transfer.bytes().substr(chunk->offset, chunk->size)},
              transfer.gate);
  sender.spend(peer, chunk->size + envelope);
  transfer.sent(*chunk, now());
  uses_.timers.hurry(space, now() + uses_.peers.resend_after(peer));
  return true;
}

void Transfers::resume(const Peer& peer) {
  for (const auto& [index, slot] : out_) {
    if (slot != peer.slot) continue;
    SpaceReplica& space = uses_.spaces.at(index);
    Link& link = links_.at(space, peer);
    if (!link.outgoing) continue;
    link.outgoing->resume();
    uses_.timers.hurry(space, now());
  }
}

Micros Transfers::run(SpaceReplica& space, const Peer& peer) {
  Micros next = uses_.comparisons.run(space, peer);
  Link& link = links_.at(space, peer);
  if (link.outgoing) {
    OutgoingTransfer& transfer = *link.outgoing;
    if (now() - transfer.progress_at() >= options().transfer_timeout) {
      ++counters().transfers_abandoned;
      link.outgoing.reset();
    } else {
      // While the peer is silent the transfer stands still, and goes on where it was when it is
      // back soon enough.
      const Micros patience = uses_.peers.backoff(peer, transfer.timeouts());
      if (const Micros due = transfer.sent_at() + patience; due > now()) {
        next = std::min(next, due);
      } else if (peer.alive && transfer.is_in_flight() &&
                 !uses_.sender.is_bulk_under_way(space, peer)) {
        transfer.rewind();
      }
      next =
          std::min({next, now() + patience, transfer.progress_at() + options().transfer_timeout});
    }
  }
  if (link.incoming) {
    const Micros end = link.incoming->progress_at() + options().transfer_timeout;
    if (end <= now()) {
      ++counters().transfers_abandoned;
      link.incoming.reset();
    } else {
      next = std::min(next, end);
    }
  }
  return next;
}

void Transfers::on_chunk_ack(const Peer& peer, const transport::ChunkAck& message) {
  SpaceReplica* space = uses_.visibility.find_for(peer, message.space);
  if (!space) return;
  Link& link = links_.at(*space, peer);
  if (!link.outgoing || link.outgoing->id != message.transfer) return;
  OutgoingTransfer& transfer = *link.outgoing;
  if (const auto delay = transfer.acknowledged(message.received, now())) {
    uses_.peers.note_round_trip(peer, *delay);
  }
  if (!transfer.done()) return;
  if (transfer.clock.empty()) return link.outgoing.reset();  // of parts: others bring the rest
  link.transferred = transfer.clock;
  link.pause = std::clamp(link.pause * 2, options().exchange_interval,
                          std::max(transfer_pause_max, options().exchange_interval));
  link.next_at = now() + link.pause;
  link.outgoing.reset();
}

// ---- Receiving ----

IncomingTransfer* Transfers::incoming(const SpaceReplica& space, const Peer& peer) {
  Link* link = links_.find(space, peer);
  return link ? link->incoming.get() : nullptr;
}

bool Transfers::is_receiving(const SpaceReplica& space) const {
  return std::ranges::any_of(uses_.peers.all(), [&](const Peer& peer) {
    const Link* link = links_.find(space, peer);
    return link && link->incoming && now() - link->incoming->progress_at() < options().resend_after;
  });
}

bool Transfers::is_receiving_from_other(const SpaceReplica& space, const Peer& peer) const {
  const auto goes_on = [&](Micros progress_at) {
    return now() - progress_at < 2 * options().resend_after;
  };
  return std::ranges::any_of(uses_.peers.all(), [&](const Peer& other) {
    if (other.slot == peer.slot) return false;
    const Link* link = links_.find(space, other);
    if (link && link->incoming && goes_on(link->incoming->progress_at())) return true;
    const auto compared_at = uses_.comparisons.received_at(space, other);
    return compared_at && goes_on(*compared_at);
  });
}

std::size_t Transfers::incoming_bytes() {
  std::size_t bytes = 0;
  std::erase_if(in_, [&](const auto& at) {
    const IncomingTransfer* transfer =
        incoming(uses_.spaces.at(at.first), uses_.peers.at(at.second));
    if (!transfer) return true;
    bytes += transfer->buffered();
    return false;
  });
  return bytes;
}

// Devices get half of the room together, and one of them no more than its limit for a space.
bool Transfers::may_buffer(const Peer& peer, std::size_t bytes) {
  const std::size_t total = incoming_bytes() + bytes;
  if (!peer.is_device) return total <= options().incoming_transfer_bytes_max;
  for (const SpaceReplica* space : uses_.peers.spaces_of(peer)) {
    if (const IncomingTransfer* transfer = incoming(*space, peer)) bytes += transfer->buffered();
  }
  return total <= options().incoming_transfer_bytes_max / 2 &&
         bytes <= uses_.devices.space_bytes_max(peer);
}

IncomingTransfer* Transfers::transfer_of(SpaceReplica& space, const Peer& peer,
                                         const transport::Chunk& message) {
  Link& link = links_.at(space, peer);
  if (link.incoming && link.incoming->id == message.transfer) return link.incoming.get();
  // An older transfer's chunk that was under way for long must not end the newer one.
  if (message.transfer < std::max(link.completed, link.incoming ? link.incoming->id : 0)) {
    return nullptr;
  }
  if (link.incoming) ++counters().transfers_abandoned;
  link.incoming = std::make_unique<IncomingTransfer>(message.transfer, message.total_bytes, now());
  const std::pair place(space.index, peer.slot);
  if (std::ranges::find(in_, place) == in_.end()) in_.push_back(place);
  return link.incoming.get();
}

void Transfers::on_chunk(const Peer& peer, transport::Chunk& message) {
  SpaceReplica* found = uses_.visibility.find_for(peer, message.space);
  if (!found) return uses_.interest.tell_absent(peer, message.space);
  SpaceReplica& space = *found;
  uses_.exchange.set_lacks(space, peer, false);
  if (message.total_bytes == 0 || message.bytes.empty() ||
      message.bytes.size() > transport::chunk_bytes_max ||
      message.total_bytes > limits::delta_bytes_max || message.offset > message.total_bytes ||
      message.bytes.size() > message.total_bytes - message.offset) {
    return context_.malformed(peer.name, message.space,
                              "a chunk is outside the bounds of its transfer");
  }
  if (message.transfer == links_.at(space, peer).completed) {
    return uses_.sender.send(
        peer, transport::ChunkAck{message.space, message.transfer, message.total_bytes}, 0);
  }
  if (message.total_bytes > options().incoming_transfer_bytes_max) {
    if (limit(peer, "large", options().exchange_interval)) {
      context_.malformed(peer.name, message.space,
                         "a transfer of " + std::to_string(message.total_bytes) +
                             " bytes exceeds this node's limit");
    }
    return;
  }
  if (!uses_.room.may_fit(space, message.total_bytes)) {
    if (!uses_.room.is_exhausted()) uses_.copies.request(space, peer);
    // Its sender is to end it, and to begin anew at the next report.
    Link& link = links_.at(space, peer);
    link.incoming.reset();
    link.completed = std::max(link.completed, message.transfer);
    return uses_.sender.send(
        peer, transport::ChunkAck{message.space, message.transfer, message.total_bytes}, 0);
  }
  IncomingTransfer* const transfer = transfer_of(space, peer, message);
  if (!transfer) return;
  if (transfer->total != message.total_bytes) {
    return context_.malformed(peer.name, message.space, "a transfer changed its length");
  }
  const std::size_t size = message.bytes.size();
  if (!may_buffer(peer, size)) return;
  if (space.durable && uses_.log.is_full()) return;
  transfer->add(message.offset, std::move(message.bytes),
                options().chunk_window * std::max(options().chunk_bytes, size), now());
  uses_.sender.send(peer, transport::ChunkAck{message.space, transfer->id, transfer->received()},
                    0);
  if (transfer->complete()) end_incoming(space, peer);
  uses_.scheduler.run(space);
}

void Transfers::end_incoming(SpaceReplica& space, const Peer& peer) {
  Link& link = links_.at(space, peer);
  link.completed = link.incoming->id;
  std::string bytes = link.incoming->take();
  link.incoming.reset();
  if (bytes.starts_with(copy_page_format)) return uses_.copies.on_page(space, peer, bytes);
  join(space, peer, std::move(bytes));
}

// It may be old. To leave out the same ids as its sender did then, in order to join it, would name
// those again that are retired since.
bool Transfers::tells_nothing(const SpaceReplica& space, const Peer& peer, const Delta& delta) {
  if (!delta.retired.empty()) return false;
  const auto seen = space.document.seen_there(delta.clock, delta.retired_hash);
  if (!seen || !space.document.includes(seen->clock)) return false;
  if (!seen->lacks_retired) {
    uses_.holdings.at(space, peer).learn(seen->clock, space.document);
  }
  return true;
}

void Transfers::join(SpaceReplica& space, const Peer& peer, std::string bytes) {
  if (!peer.is_device) uses_.reports.note_caught_up(space);
  const std::size_t size = bytes.size();
  Result<Delta> delta = Delta::decode(std::move(bytes));
  if (!delta.ok()) return context_.malformed(peer.name, space.name, delta.error().message);
  const ReplicaId self = space.document.self();
  if (!uses_.own_ids.allows(space, peer,
                            std::max(delta->clock.get(self), delta->retired.get(self)))) {
    return;
  }
  if (peer.is_device && unpacked_bytes(*delta) > uses_.devices.space_bytes_max(peer)) {
    return uses_.devices.deny(peer, "a state of '" + space.name + "' beyond space_bytes_max");
  }
  const bool rebases = uses_.rebases.is_wanted(space, peer) && delta->scope != Delta::Scope::since;
  if (!rebases && (!uses_.rebases.is_level(space, peer) || tells_nothing(space, peer, *delta))) {
    return;
  }
  if (!uses_.room.take(space, *delta)) {
    if (!uses_.room.is_exhausted()) uses_.copies.request(space, peer);
    return;
  }
  if (delta->scope == Delta::Scope::cells &&
      !uses_.comparisons.say_what_it_judges(space, peer, *delta)) {
    return uses_.reports.ask_again(space, peer);
  }
  const auto merge_by = [&](const Rebases::Join& join) { merge(space, peer, *delta, size, join); };
  if (rebases) return uses_.rebases.rebase(space, peer, *delta, merge_by);
  merge_by([&] { return space.document.join(*delta); });
}

void Transfers::merge(SpaceReplica& space, const Peer& peer, const Delta& delta, std::size_t size,
                      const std::function<Result<Applied>()>& join) {
  const Clock before = space.document.clock_with_retired();
  const Result<Applied> joined =
      delta.retired.empty() && !uses_.retirement.leave_out_the_same(space, delta) ? Applied::missing
                                                                                  : join();
  if (!joined.ok() && is_load_error(joined.error())) {
    return uses_.copies.note_load_failure(space, peer, joined.error());
  }
  if (!joined.ok()) return context_.malformed(peer.name, space.name, joined.error().message);
  if (*joined == Applied::missing) return uses_.reports.ask_again(space, peer);
  if (!delta.retired.empty() && *joined == Applied::applied) {
    uses_.retirement.leave_out(space, {});
  }
  uses_.holdings.at(space, peer).learn(delta.clock, space.document);
  if (*joined == Applied::applied) note_joined(space, peer, delta, size, before);
}

void Transfers::note_adopted(SpaceReplica& space, const Peer& peer, const Delta& brought,
                             const Clock& before) {
  uses_.reports.note_caught_up(space);
  if (!brought.retired.empty()) uses_.retirement.leave_out(space, Clock());
  uses_.holdings.at(space, peer).learn(brought.clock, space.document);
  note_joined(space, peer, brought, 0, before);
}

void Transfers::note_joined(SpaceReplica& space, const Peer& peer, const Delta& delta,
                            std::size_t bytes, const Clock& before) {
  ++counters().deltas_joined;
  for (const Clock* brought : {&delta.clock, &delta.retired}) {
    for (const auto& [writer, sequence] : *brought) {
      if (sequence > before.get(writer)) space.recent.forget(writer);
    }
  }
  if (space.durable) {
    // A checkpoint in the same batch takes its place; one as large as this is not even made.
    const bool is_replaced =
        !delta.parts.empty() && bytes >= options().checkpoint_log_bytes && !space.history.is_kept();
    if (is_replaced) uses_.log.checkpoint(space);
    uses_.log.add(space, RecordKind::delta, is_replaced ? std::string() : delta.encoded());
    // Our clocks take everything to be durable that they leave out.
    if (!delta.retired.empty()) {
      uses_.log.retires(space);
    }
  }
  uses_.broadcast.note_joined(space, peer);
  uses_.changes.state(space);
  uses_.broadcast.apply_waiting(space);
  // What came as a delta cannot be relayed as events.
  uses_.exchange.hurry_others(space, now() + options().relay_delay, peer);
}

}  // namespace rejoin::node
