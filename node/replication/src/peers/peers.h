// Who speaks: which process of a name is listened to, who is heard, and how long answers take.
//
//   state   since                              what follows
//   heard   a message came                     it is pushed new events
//   idle    both agreed on a pause (idle/)     it counts as heard until that is over
//   silent  nothing came for `peer_timeout`    no pushes; an overlay's member is suspected
//   dead    an overlay's suspicion that was not denied within `refute_within`
//   away    a member was silent for `member_away_after`: removals do not wait for it
#pragma once

#include <boost/container/flat_map.hpp>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "context.h"
#include "peers/audience.h"
#include "peers/peer.h"
#include "tables.h"

namespace rejoin::node {

class Peers : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Census& census;
    WallClocks& clocks;
    Collection& collection;
    Devices& devices;
    Exchange& exchange;
    Holdings& holdings;
    Identities& identities;
    IdleLinks& idle;
    Membership& membership;
    Neighbours& neighbours;
    Rebases& rebases;
    Registry& registry;
    Retirement& retirement;
    Sender& sender;
    Spaces& spaces;
    Timekeeper& timekeeper;
    Transfers& transfers;
    Uplink& uplink;
  };
  Peers(Context& context, const Uses& uses);

  // A reachable peer that supports disk-to-disk copies, or why it is none.
  Result<const Peer*> find_copying(const std::string& name) const;
  const std::deque<Peer>& all() const { return all_; }  // by slot; without devices
  const std::deque<Peer>& devices() const { return devices_; }
  const Peer& at(std::uint32_t slot) const {
    return slot < Peer::first_device_slot ? all_[slot] : devices_[slot - Peer::first_device_slot];
  }
  // Of a peer that has left, so that the name can be added again.
  void release_name(const Peer& peer) { reuse(own(peer), ""); }
  Audience of(const SpaceReplica& space) const { return {all_, space.devices}; }
  // The open spaces; for a device, those that it shares.
  std::vector<SpaceReplica*> spaces_of(const Peer& peer) const;
  const Peer* find(const std::string& name) const;
  // The twin with this incarnation, if there is one; otherwise as above.
  const Peer* find(const std::string& name, std::uint64_t process) const;
  // Whether the slot has nothing to do: in an overlay, a former neighbour or a stranger.
  bool is_dormant(const Peer& peer) const {
    return !peer.alive && !peer.configured && peer.incarnation == 0 && options().overlay;
  }

  // ---- Who there is ----
  const Peer& add(const std::string& name, bool configured);
  // One that talks to us; null when too many strangers do.
  const Peer* find_or_add(const std::string& name, std::uint64_t process);
  void set_configured(const Peer& peer, bool configured) { own(peer).configured = configured; }
  void stop_counting(const Peer& peer) { own(peer).belongs = false; }

  // ---- Which process is listened to ----
  std::uint64_t incarnation() const { return incarnation_; }  // our own
  void challenge(const Peer& peer) { challenge(peer, peer.alive ? peer.incarnation : 0); }
  // Challenges one process with the peer's name, unless a challenge is under way.
  void challenge_in_time(const Peer& peer, std::uint64_t process);
  // Its answer would not say what is new.
  void void_challenge(const Peer& peer);
  void on_hello(const Peer& from, std::uint64_t sender, const transport::Hello& hello);
  // The peer's process has answered: from now on it alone is listened to.
  void confirm(const Peer& peer, std::uint64_t incarnation);
  // All knowledge of the peer's process begins anew.
  void forget(const Peer& peer);
  // It is not listened to any more, and has to answer a challenge first.
  void leave(const Peer& peer);
  // Of one that is silent: only a process that answers a challenge drawn from now on is listened
  // to.
  void stop_listening(const Peer& peer);
  // ---- Several processes with one name (twins.cpp) ----
  // How many confirmed processes use the peer's name.
  std::size_t processes_named_as(const Peer& peer) const;
  bool has_twins() const { return !twins_.empty(); }

  // ---- Who is heard ----
  void note_message(const Peer& peer) { own(peer).last_message = now(); }
  void heard(const Peer& peer);
  void tick(const Peer& peer);
  Micros deadline(const Peer& peer) const;
  // Since when some peer has been heard without a break; `never`: none is.
  Micros together_since() const { return together_since_; }
  // Null: one that was never heard, and so is silent since we began.
  Micros silent_for(const Peer* member) const;
  bool is_away(const Peer* member) const;

  // ---- How long answers take ----
  void note_round_trip(const Peer& peer, Micros measured) { own(peer).round_trip.sample(measured); }
  Micros resend_after(const Peer& peer) const {
    return options().resend_after + 2 * peer.round_trip.estimate();
  }
  // The wait for an answer to a chunk or a sketch that has been retransmitted `retries` times.
  Micros backoff(const Peer& peer, int retries) const;

 private:
  const Uses uses_;

  Peer& own(const Peer& peer) {
    peer.touch();
    return const_cast<Peer&>(at(peer.slot));
  }
  // Gives the place of one who is silent to another.
  const Peer& reuse(Peer& peer, const std::string& name, bool is_twin = false);
  Peer& new_slot(bool is_device);
  const Peer& add_device(const std::string& name);
  transport::Terms terms_for(const Peer& peer) const;
  void note_terms(const Peer& peer, const transport::Hello& hello);
  void release_device(const Peer& peer);
  void challenge(const Peer& peer, std::uint64_t process);
  bool is_running(const Peer& peer) const;
  void note_replaced(const Peer& peer, std::uint64_t process);
  bool runs_beside(const Peer& peer, std::uint64_t process) const;
  const Peer& add_twin(const Peer& of, std::uint64_t process);
  void release_twin(Peer& twin);
  std::uint64_t challenge_for(Peer& peer);  // the one that is not answered yet, or a new one
  void send_hello(const Peer& peer, std::uint64_t process, transport::Hello hello);
  void gone(Peer& peer);
  // When to ask one whether it is there, before it is suspected; `never` when it was asked.
  Micros probe_due(const Peer& peer) const;
  Micros silent_at(const Peer& peer) const;  // unless it is heard before

  std::deque<Peer> all_;
  std::deque<Peer> devices_;
  std::set<std::uint32_t> vacant_devices_;  // slots of those that have left
  boost::container::flat_map<std::string, std::uint32_t> slots_;
  boost::container::flat_map<std::uint64_t, std::uint32_t> twins_;  // slots, by incarnation
  PerPeer<std::vector<std::uint64_t>> replaced_;  // the latest processes that had the name before
  std::uint64_t incarnation_ = 0;
  Micros together_since_ = never;
};

}  // namespace rejoin::node
