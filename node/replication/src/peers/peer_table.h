// All peers, by slot and by name, and the timing of their links.
//
// Untrusted peers have slots of their own and are not in all(), so that no code visits or relies
// on a hub's thousands of devices by accident.
#pragma once

#include <boost/container/flat_map.hpp>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "members/device_index.h"
#include "members/member_list.h"
#include "peers/peer.h"

namespace rejoin::node {

class PeerTable : Part {
 public:
  PeerTable(Context& context, const MemberList& members, const DeviceIndex& devices)
      : Part(context), members_(members), index_(devices), incarnation_(random_nonzero()) {}

  std::uint64_t incarnation() const { return incarnation_; }  // of this process

  // ---- Lookup ----
  const std::deque<Peer>& all() const { return trusted_; }
  const std::deque<Peer>& devices() const { return untrusted_; }
  const Peer& at(Slot slot) const {
    return slot < first_device_slot ? trusted_[slot] : untrusted_[slot - first_device_slot];
  }
  const Peer* find(const std::string& name) const;  // never a twin
  // The twin with this incarnation, or else as above.
  const Peer* find(const std::string& name, std::uint64_t process) const;
  // Mutable access. A device's deadline is computed again only after this call.
  Peer& edit(const Peer& peer);
  std::vector<Slot> take_edited_devices() const;

  // All trusted peers, followed by some devices.
  class Audience {
   public:
    Audience(const PeerTable& table, std::span<const Slot> devices)
        : table_(table), trusted_(static_cast<Slot>(table.trusted_.size())), devices_(devices) {}
    Audience begin() const { return *this; }
    static std::default_sentinel_t end() { return {}; }
    const Peer& operator*() const {
      return table_.at(at_ < trusted_ ? at_ : devices_[at_ - trusted_]);
    }
    void operator++() { ++at_; }
    bool operator==(std::default_sentinel_t /*end*/) const {
      return at_ == trusted_ + devices_.size();
    }

   private:
    const PeerTable& table_;
    Slot trusted_;
    std::span<const Slot> devices_;
    Slot at_ = 0;
  };

  // ---- Slots ----
  const Peer& add(const std::string& name, bool configured);
  // For an unknown node that has sent a message. Null if it is unexpected, or there are too many.
  const Peer* add_stranger(const std::string& name);
  // Starts the slot afresh, for a peer with this name.
  const Peer& reuse(const Peer& peer, const std::string& name);
  void vacate_device(const Peer& peer) { vacant_devices_.insert(peer.slot); }
  // In an overlay: a former neighbour or a stranger, for which there is nothing to do.
  bool is_vacant(const Peer& peer) const {
    return !peer.alive && !peer.configured && !peer.is_asked() && peer.incarnation == 0 &&
           options().overlay;
  }
  void update_policy(const Peer& peer);  // after its facts, the members or the grant changed

  // ---- Several running processes with one name, such as the clones of a disk image ----
  bool is_running(const Peer& peer) const;
  std::size_t processes_named_as(const Peer& peer) const;
  const boost::container::flat_map<std::uint64_t, Slot>& twins() const { return twins_; }
  const Peer& twin_slot(const Peer& of);  // an unused one, or that of a twin that has ended
  void add_twin(const Peer& twin, std::uint64_t process) { twins_[process] = twin.slot; }
  void remove_twin(const Peer& twin) { twins_.erase(twin.incarnation); }

  // ---- Timing ----
  Micros resend_after(const Peer& peer) const {
    return options().resend_after + 2 * peer.round_trip.estimate();
  }
  // The timeout of a chunk or a sketch that has been retransmitted `retries` times.
  Micros backoff(const Peer& peer, int retries) const;
  // How long after an event's arrival the peer should have it from elsewhere, and have said so.
  Micros relay_wait(const Peer& peer) const;
  Micros announce_delay() const;
  // The start of its silence. An agreed pause does not count.
  Micros silent_since(const Peer& peer) const {
    return peer.idle.is_idle() ? now() : std::max(peer.last_heard, peer.idle.woke_at());
  }
  Micros silent_for(const Peer* member) const;  // null: it has never connected
  bool is_away(const Peer* member) const {
    return silent_for(member) >= options().member_away_after;
  }
  // Its link was idle, and it has not answered since.
  static bool is_in_doubt(const Peer& peer) {
    return peer.alive && peer.idle.woke_at() > peer.last_heard;
  }

  // Ends the pause of an idle link, and restarts the quiet time that precedes one.
  void wake(const Peer& peer);
  // The same for a message that was sent or received, unless it is part of idle traffic.
  void note_traffic(const Peer& peer, const transport::Body& body);
  void sync_by(const Peer& peer, Micros when);  // brings the next anti-entropy round forward
  // The sync window has held back routine traffic to the peer.
  void defer_round(const Peer& peer) { deferred_.insert(peer.slot); }
  std::set<Slot> take_deferred() { return std::exchange(deferred_, {}); }

  // ---- Nodes that were refused for their protocol version ----
  void note_other_protocol(const std::string& name);
  // Such a member accepts writes, which arrive after its upgrade. So no timeout gives it up.
  bool awaits_upgrade(const std::string& name) const;
  // The time of each one's last refusal. An entry is erased when the node speaks this protocol.
  std::map<std::string, Micros> other_protocols;

  // ---- Diagnostics ----
  void note_flaw(const Peer& peer, std::string what);
  void deny(const Peer& peer, const std::string& what);  // it has exceeded a permission or a limit

  Micros connected_since = never;  // some trusted peer has been alive ever since
  std::size_t connected_devices = 0;

 private:
  static constexpr Slot first_device_slot = 1U << 24;

  Peer& new_slot(bool is_restricted, bool is_twin);
  const Peer& add_device(const std::string& name);

  const MemberList& members_;
  const DeviceIndex& index_;
  const std::uint64_t incarnation_;
  std::deque<Peer> trusted_;
  std::deque<Peer> untrusted_;
  std::set<Slot> vacant_devices_;
  std::set<Slot> deferred_;
  mutable std::vector<Slot> edited_devices_;
  boost::container::flat_map<std::string, Slot> slots_;
  boost::container::flat_map<std::uint64_t, Slot> twins_;  // by incarnation
};

}  // namespace rejoin::node
