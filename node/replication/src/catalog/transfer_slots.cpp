#include "catalog/transfer_slots.h"

#include <algorithm>

namespace rejoin::node {

namespace {
constexpr std::size_t device_slots_factor = 16;
constexpr std::size_t transfers_per_slot_max = 64;
}  // namespace

Progress* TransferSlots::find(Entry entry) const {
  const OpenSpace* space = catalog_.find(entry.space);
  return space ? space->replica.find(peers_.at(entry.peer)) : nullptr;
}

// ---- Outgoing ----

void TransferSlots::add_outgoing(Entry entry) {
  if (std::ranges::count(outgoing_, entry) == 0) outgoing_.push_back(entry);
}

std::size_t TransferSlots::outgoing_bytes() const {
  std::size_t bytes = 0;
  for (const Entry entry : outgoing_) {
    const Progress* progress = find(entry);
    if (progress && progress->transfer.outgoing)
      bytes += progress->transfer.outgoing->chunks.bytes().size();
  }
  return bytes;
}

bool TransferSlots::has_device_slot(const Peer& device) const {
  std::size_t slots = 0, own_slots = 0, bytes = 0;
  for (const Entry entry : outgoing_) {
    const Peer& peer = peers_.at(entry.peer);
    if (peer.policy.trusted) continue;
    const OutgoingTransfer* transfer = find(entry)->transfer.outgoing.get();
    ++slots;
    own_slots += peer.name == device.name ? 1 : 0;
    bytes += transfer ? transfer->chunks.bytes().size()
                      : catalog_.find(entry.space)->replica.document().cell_count() *
                            OutgoingReconciliation::cell_bytes;
  }
  return own_slots < slots_per_device &&
         slots < options().outgoing_transfers_max * device_slots_factor &&
         (slots == 0 || bytes < options().delta_bytes_max / 2);
}

// A delta that is smaller than a chunk takes only that fraction of a slot.
bool TransferSlots::has_member_slot() const {
  const std::size_t slot_bytes = options().chunk_bytes;
  std::size_t bytes = 0;
  for (const Entry entry : outgoing_) {
    if (!peers_.at(entry.peer).policy.trusted) continue;
    const OutgoingTransfer* transfer = find(entry)->transfer.outgoing.get();
    const std::size_t size = transfer ? transfer->chunks.bytes().size() : slot_bytes;
    bytes += std::clamp(size, slot_bytes / transfers_per_slot_max, slot_bytes);
  }
  return bytes / slot_bytes < options().outgoing_transfers_max;
}

bool TransferSlots::has_slot(const Peer& peer) {
  std::erase_if(outgoing_, [&](Entry entry) {
    const Progress* progress = find(entry);
    return progress == nullptr || !progress->is_sending();
  });
  return peer.policy.trusted ? has_member_slot() : has_device_slot(peer);
}

bool TransferSlots::free_slot(const Peer& peer) {
  while (!has_slot(peer)) {
    // A short outage costs no transfer, so that peers on flapping links do not displace each other.
    const auto stalled = std::ranges::find_if(outgoing_, [&](Entry entry) {
      const Peer& other = peers_.at(entry.peer);
      return other.policy.trusted && !other.alive &&
             peers_.silent_for(&other) >= options().transfer_timeout / 4;
    });
    if (!peer.policy.trusted || stalled == outgoing_.end()) return false;
    find(*stalled)->stop_sending();
    ++counters().transfers_abandoned;
  }
  return true;
}

// ---- Incoming ----

void TransferSlots::add_incoming(Entry entry) {
  std::erase_if(incoming_, [&](Entry other) {
    const Progress* progress = find(other);
    return other == entry || progress == nullptr || !progress->transfer.incoming;
  });
  incoming_.push_back(entry);
}

std::size_t TransferSlots::incoming_bytes(const Peer* from) const {
  std::size_t bytes = 0;
  for (const Entry entry : incoming_) {
    const Progress* progress = from && from->slot != entry.peer ? nullptr : find(entry);
    if (progress && progress->transfer.incoming) bytes += progress->transfer.incoming->buffered();
  }
  return bytes;
}

// Untrusted peers get half of the memory together, and each no more than its limit for a space.
bool TransferSlots::may_buffer(const Peer& peer, std::size_t bytes) const {
  const std::size_t total = incoming_bytes() + bytes;
  if (peer.policy.trusted) return total <= options().incoming_transfer_bytes_max;
  return total <= options().incoming_transfer_bytes_max / 2 &&
         incoming_bytes(&peer) + bytes <= peer.policy.permissions.space_bytes_max;
}

}  // namespace rejoin::node
