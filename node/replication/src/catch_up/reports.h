// What a peer has of one space, and what is here: clocks, asked for where digests differ, and told
// where something is missing.
#pragma once

#include "tables.h"

namespace rejoin::node {

class Reports : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    CatchUp& catch_up;
    Changes& changes;
    Collection& collection;
    Devices& devices;
    Exchange& exchange;
    Holdings& holdings;
    Identities& identities;
    Interest& interest;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    ReportQueue& report_queue;
    Retirement& retirement;
    Room& room;
    Sender& sender;
    Timers& timers;
    Transfers& transfers;
    Visibility& visibility;
    SyncWindow& window;
  };
  Reports(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Asks for what the peer has, to be caught up. One peer at a time: otherwise each of them would
  // send what we lack. Returns whether it sent a request.
  bool ask(SpaceReplica& space, const Peer& peer);
  // The same, although it was asked just now.
  void ask_again(SpaceReplica& space, const Peer& peer);
  // It has given what it had: on to the next.
  void note_caught_up(const SpaceReplica& space) { spaces_[space].asked_until = now(); }
  void send(SpaceReplica& space, const Peer& peer, bool want_reply, bool gap = false);
  void on_report(const Peer& peer, const transport::ClockReport& message);

  // Events wait for others. `is_certain`: one of the peer's own was lost, and not just late.
  void note_gap(SpaceReplica& space, const Peer& peer, bool is_certain);
  // What is due at one peer; gives when to look again.
  Micros run(SpaceReplica& space, const Peer& peer);
  void rest(const SpaceReplica& space, const Peer& peer);
  // Events that wait in vain, now and then; gives when to look again.
  Micros drop_what_waited_too_long(SpaceReplica& space);

  // The peer's digest is not ours. False: it never is, although its reports are; do not ask again.
  bool may_come_to_match(const SpaceReplica& space, const Peer& peer);
  void note_agreement(const SpaceReplica& space, const Peer& peer);
  // Equal clocks, unequal states.
  void note_divergence(const SpaceReplica& space, const Peer& peer, const StateHash& theirs);
  // Sends those that the sync window put off.
  void make_up(const Peer& peer);

 private:
  const Uses uses_;

  struct Space {
    std::uint32_t asked_slot = 0;  // the peer that we wait for to catch us up
    Micros asked_until{0};
    Micros waiting_due = never;  // when to look for events that waited too long
  };
  struct Link {
    Micros asked_at{-1};  // our last report that wants a reply; negative: none, or it was answered
    bool deferred = false;    // to be asked when another peer has answered
    bool is_put_off = false;  // until the sync window ends
    Micros gap_reported_at{-1};
    Micros gap_due = never;
    bool puzzling = false;      // it cannot be told what its last report left out
    std::uint8_t unrequested_replies = 0;  // since it became puzzling
    int puzzled_reports = 0;    // in a row, of its
    StateHash divergent_state;  // the last unequal hash that was reported
    // Our digest when its report said the same as ours, and how often it has said so since after a
    // digest that was another.
    StateHash equal_at;
    int unmatched = 0;
    bool differed = false;  // its last digest, when it reported nothing after it
  };

  bool is_catching_up_from_other(const SpaceReplica& space, const Peer& peer) const;
  bool takes_writes(const SpaceReplica& space, const Peer& peer,
                    const transport::ClockReport& message) const;
  void report_gap(SpaceReplica& space, const Peer& peer);
  void on_puzzling_report(SpaceReplica& space, const Peer& peer,
                          const transport::ClockReport& message);
  void compare_states(SpaceReplica& space, const Peer& peer, const transport::ClockReport& message,
                      const std::optional<Clock>& durable);
  void note_answer(SpaceReplica& space, const Peer& peer, const Clock& applied);

  PerSpace<Space> spaces_{context_};
  PerLink<Link> links_{context_};
};

}  // namespace rejoin::node
