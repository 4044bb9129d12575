// Bounds the memory of the transfers of all spaces. Untrusted peers have slots of their own, so
// that they cannot hold up the members.
#pragma once

#include <cstddef>
#include <vector>

#include "catalog/catalog.h"

namespace rejoin::node {

class TransferSlots : Part {
 public:
  static constexpr std::size_t slots_per_device = 2;
  struct Entry {
    SpaceId space = 0;
    Slot peer = 0;
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  TransferSlots(Context& context, const Catalog& catalog, const PeerTable& peers)
      : Part(context), catalog_(catalog), peers_(peers) {}

  // ---- Outgoing transfers and reconciliations ----
  void add_outgoing(Entry entry);
  std::size_t outgoing_bytes() const;
  bool has_slot(const Peer& peer);
  // The same, but abandons transfers to unreachable peers if that frees one.
  bool free_slot(const Peer& peer);
  // May include some that have ended. The one that sent a chunk least recently is first.
  std::vector<Entry>& outgoing() { return outgoing_; }

  // ---- Incoming transfers ----
  void add_incoming(Entry entry);
  std::size_t incoming_bytes(const Peer* from = nullptr) const;
  bool may_buffer(const Peer& peer, std::size_t bytes) const;

 private:
  Progress* find(Entry entry) const;
  bool has_device_slot(const Peer& device) const;
  bool has_member_slot() const;

  const Catalog& catalog_;
  const PeerTable& peers_;
  std::vector<Entry> outgoing_;
  std::vector<Entry> incoming_;
};

}  // namespace rejoin::node
