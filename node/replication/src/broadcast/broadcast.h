// How a new event reaches everybody once: it is pushed to all neighbours, relayed by those who have
// it, and acknowledged when it is durable.
#pragma once

#include <boost/container/flat_map.hpp>
#include <boost/container/flat_set.hpp>
#include <map>
#include <vector>

#include "broadcast/delivery.h"
#include "tables.h"

namespace rejoin::node {

class Broadcast : Part {
 public:
  struct Uses {
    Changes& changes;
    WallClocks& clocks;
    Copies& copies;
    Devices& devices;
    Exchange& exchange;
    Holdings& holdings;
    Interest& interest;
    Log& log;
    Membership& membership;
    Neighbours& neighbours;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    Reports& reports;
    Retirement& retirement;
    Room& room;
    Scheduler& scheduler;
    Sender& sender;
    Timers& timers;
    Visibility& visibility;
  };
  Broadcast(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- In ----
  void on_events(const Peer& peer, transport::Events& message);
  void on_ack(const Peer& peer, const transport::Ack& message);
  // Events whose turn has come.
  void apply_waiting(SpaceReplica& space);
  // A delta came from there.
  void note_joined(SpaceReplica& space, const Peer& from);

  // ---- Out ----
  // Events of this node's, which may leave.
  void push_soon(SpaceReplica& space, std::vector<EventPtr> events);
  // The writes so far are never pushed as events, not even those that still wait for the disk.
  void withhold_events(const SpaceReplica& space);
  // More is durable here; `others`: also of what others wrote.
  void became_durable(SpaceReplica& space, bool others);
  void flush();
  // Events that the peer lacks, as many as fit under way at once. False where they are not here.
  bool send_missing(SpaceReplica& space, const Peer& peer, const Clock& base);
  // What is due at one peer; each gives when to look again.
  Micros acknowledge_when_due(SpaceReplica& space, const Peer& peer);
  Micros relay(SpaceReplica& space, const Peer& peer);
  void rest(const SpaceReplica& space, const Peer& peer) { links_.at(space, peer).ack_due = never; }
  // How long after an event's arrival it should have reached the peer by another way.
  Micros relay_wait(const Peer& peer) const;

  Delivery& delivery(const SpaceReplica& space, const Peer& peer) {
    return links_.at(space, peer).delivery;
  }
  // A report says what is durable here, as an acknowledgement does.
  void note_reported(const SpaceReplica& space, const Peer& peer);
  void note_durable_there(const SpaceReplica& space, const Peer& peer, const Clock& durable);
  // What still waits for the link may have come there by other peers.
  void spare_what_is_there(const SpaceReplica& space, const Peer& peer);

  void stop_measuring(const Peer& peer) { peers_[peer].sample = Dot{}; }
  // The writers of these are retired.
  void leave_out(const SpaceReplica& space, const Peer& peer, const Clock& gone);
  template <class Visit>
  void for_each_clock(const SpaceReplica& space, const Peer& peer, Visit visit) {
    Link* link = links_.find(space, peer);
    if (!link) return;
    link->delivery.for_each_clock(visit);
    visit(link->acked);
  }

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override { std::erase(to_flush_, &space); }
  void on_reset(const Peer& peer) override { stop_measuring(peer); }

  Micros announce_delay() const;
  struct Link {
    Delivery delivery;

    KeptClock acked;          // what we told it is durable here
    bool ack_wanted = false;  // events came from it: tell it with the next group commit
    bool ack_now = false;     // with the next flush
    Micros ack_due = never;   // others hear a little later, many at once

    std::uint64_t relayed_to = 0;  // number in RecentEvents up to which relaying is done
    // Writers whose events this peer was seen to lack: relayed at once until then.
    boost::container::flat_map<ReplicaId, Micros> relay_at_once_until;
    // Where events travel along a tree: writers whose events the peer has from elsewhere, so that
    // they are not relayed to it at once; and those of whom it is to be told the same.
    boost::container::flat_set<ReplicaId> lazy;
    boost::container::flat_set<ReplicaId> enough;
  };
  struct Outgoing {
    std::vector<EventPtr> own;                              // durable, to be pushed
    std::map<std::uint32_t, std::vector<EventPtr>> relays;  // by slot
    Clock withheld;
    bool to_flush = false;
  };
  // One own write under way, to measure how long it takes until it is acknowledged.
  struct Measuring {
    std::uint32_t space = 0;
    Dot sample;  // of sequence 0: none
    Micros sent_at{0};
  };
  // What became of an event that came from outside.
  enum class Outcome { applied, duplicate, missing, refused };

  Outcome apply(SpaceReplica& space, const EventPtr& event, const Peer& from);
  void acknowledge_to_others(SpaceReplica& space);
  void send_ack(SpaceReplica& space, const Peer& peer);
  void want_flush(SpaceReplica& space);
  void push(SpaceReplica& space);
  void push_to(SpaceReplica& space, const Peer& peer, const std::vector<EventPtr>& events);
  void send_events(SpaceReplica& space, const Peer& peer, const std::vector<EventPtr>& events);
  bool takes_events(SpaceReplica& space, const Peer& peer);
  bool is_on_tree(const Peer& peer) const;
  bool relays_at_once(const Peer& peer, const Link& link, const ReplicaId& writer) const;
  void relay_at_once(SpaceReplica& space);
  // How far it is with this writer's events, if everything that we sent arrives.
  Sequence reach(const SpaceReplica& space, const Peer& peer, const ReplicaId& writer);

  PerLink<Link> links_{context_};
  PerSpace<Outgoing> spaces_{context_};
  PerPeer<Measuring> peers_;
  std::vector<SpaceReplica*> to_flush_;
};

}  // namespace rejoin::node
