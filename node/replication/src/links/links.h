// The life of each link: its epochs, whether the peer is reachable, and its periodic traffic.
//
//   state        entered when                        consequence
//   unconfirmed  the slot is new, or the peer left   only Hello and Reject are accepted
//   alive        a message was accepted              it is pushed new events
//   idle         both ends agreed on a pause         it counts as alive until that ends
//   unreachable  nothing came for `peer_timeout`     no pushes; an overlay suspects the member
//   away         or for `member_away_after`          tombstones do not wait for it
#pragma once

#include <cstdint>
#include <string>

#include "catalog/anti_entropy.h"
#include "links/identities.h"

namespace rejoin::node {

class Links : Part {
 public:
  struct Uses {
    AntiEntropy& anti_entropy;
    Catalog& catalog;
    DeviceIndex& devices;
    Driver& driver;
    Hellos& hellos;
    Identities& identities;
    PeerTable& peers;
    Sender& sender;
    Waker& waker;
  };
  Links(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // The slot of a process that has sent a message; null if there is none for it.
  const Peer* find_or_add(const std::string& name, std::uint64_t process);
  // Gives a further running process with this name a slot of its own.
  const Peer& add_twin(const Peer& of, std::uint64_t process);

  // ---- Epochs ----
  // The process has answered a challenge, and from now on only its messages are accepted.
  void confirm(const Peer& peer, std::uint64_t process);
  // Discards all knowledge of the peer's data, because the spaces that it may see have changed.
  void restart_epoch(const Peer& peer);
  void drop_waiting_events(const Peer& peer);
  // Of an unreachable peer: accepts only a process that answers a challenge drawn from now on.
  void shut_out(const Peer& peer);
  void close(const Peer& peer);  // the same, and this node stops contacting it

  // ---- Reachability ----
  void note_heard(const Peer& peer);
  // If the link is idle, asks at once whether the peer is there.
  void doubt(const Peer& peer);
  // Returns true if the peer has just become unreachable and still has its slot.
  bool time_out(const Peer& peer);
  void tick(const Peer& peer);
  Micros deadline(const Peer& peer) const;

 private:
  void end_epoch(const Peer& peer);
  void note_replaced(const Peer& peer, std::uint64_t process);
  void note_connected(const Peer& device, bool is_connected);
  void release_device(const Peer& device);
  void release_twin(const Peer& twin);
  void note_disconnection();
  void start_round(const Peer& peer);
  Micros unreachable_at(const Peer& peer) const;
  Micros probe_at(const Peer& peer) const;

  const Uses uses_;
};

}  // namespace rejoin::node
