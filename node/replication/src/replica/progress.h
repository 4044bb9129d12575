// What a replica knows about one peer's copy of its space, within one epoch of that peer.
//
//   state        meaning                                          the peer is sent
//   unknown      it has not reported                              events, unless ids are retired
//   absent       it does not have the space                       nothing
//   opaque       its clock omits ids that this node cannot infer  the state, if it asks
//   needs_state  it lacks writes of retired ids                   the state
//   streaming    its clock is known                               events and deltas
//   in_sync      its digest equals this replica's                 events; no digest
//
// progress.cpp has the transition table. In every state, a peer that may have started empty gets
// no events until it has taken over the durable state atomically (must_take_over).
#pragma once

#include <boost/container/flat_map.hpp>
#include <boost/container/flat_set.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "log/position.h"
#include "replica/delivery.h"
#include "replica/kept_clock.h"
#include "replica/sketch_exchange.h"
#include "sending/chunks.h"
#include "wire/message.h"

namespace rejoin::node {

struct OutgoingTransfer {
  std::uint64_t id = 0;
  Clock clock;           // that the receiver has afterwards; empty for a page of a copy
  Position barrier = 0;  // no chunk is sent before this is durable
  ChunkSender chunks;
};

class Progress {
 public:
  enum class State : std::uint8_t { unknown, absent, opaque, needs_state, streaming, in_sync };
  enum class Input : std::uint8_t {
    contact,         // it sent something about the space
    absence,         // it said that it does not have the space
    opaque_report,   // its report could not be interpreted
    partial_report,  // its report shows that it may lack writes of retired ids
    report,          // any other report
    agreement,       // its digest or summary equals this node's
    change,          // this replica changed, or the agreement is in doubt
    retirement,      // this replica retired writes that the peer is not known to store
  };
  static State next(State state, Input input);

  State state() const { return state_; }
  bool is(State state) const { return state_ == state; }
  void on(Input input) { state_ = next(state_, input); }
  // Whether `applied` is complete, and not only the sum of acknowledgements.
  bool is_known() const { return state_ >= State::needs_state; }
  // Its clocks are kept in this replica's terms, and omit the same ids. They say nothing about
  // those ids unless this is false.
  bool may_lack_retired(const Document& ours) const {
    return state_ <= State::absent ? !ours.retired().empty() : state_ <= State::needs_state;
  }

  // ---- Its writes ----
  // `applied` includes `durable`. Only a bounded number of ids that are unknown here is kept.
  const KeptClock& applied() const { return applied_; }
  const KeptClock& durable() const { return durable_; }
  bool has(const Clock& clock) const { return applied_.includes(clock); }
  bool stores(const Dot& write, const Document& ours) const {
    return ours.retired().includes(write) ? !may_lack_retired(ours)
                                          : durable_.get(write.replica) >= write.sequence;
  }
  void learn(const Clock& applied, const Document& ours) { absorb(applied_, applied, ours); }
  void learn(const Dot& applied) { applied_.advance(applied); }
  void learn_durable(const Clock& reported, const Document& ours);  // after learn()
  void note_restored(const Dot& last);  // a retired id is back in the clock

  // `durable` is this replica's durable clock when the peer's process was confirmed.
  void expect_takeover(const Clock& durable) { takeover_ = durable; }
  bool must_take_over(const Document& ours);

  // Whether this node sends it a transfer or a sketch.
  bool is_sending() const { return transfer.outgoing || reconciliation.outgoing; }
  void stop_sending() {
    transfer.outgoing.reset();
    reconciliation.outgoing.reset();
  }

  template <class Visit>
  void for_each_clock(const Visit& visit) {
    for (KeptClock* clock :
         {&applied_, &durable_, &takeover_, &acks.sent, &transfer.delivered, &stored}) {
      visit(*clock);
    }
    delivery.for_each_clock(visit);
  }

  std::uint32_t epoch = 0;
  ReplicaId writer;  // the id in its last report; nil before the first

  // ---- push.h ----
  Delivery delivery;
  struct Acks {
    KeptClock sent;          // what it was told is durable here
    bool is_wanted = false;  // it sent events, and waits for the next group commit
    bool is_due = false;     // with the next flush
    Micros due_at = never;   // other peers are told later, about many events at once
  } acks;
  struct Relay {
    std::uint64_t next = 0;  // the number in RecentEvents up to which relaying is done
    // In a mesh: writers whose events it has missed, and now gets at once.
    boost::container::flat_map<ReplicaId, Micros> eager_until;
    // On a tree: writers whose events it gets from elsewhere, and those that it need not relay.
    boost::container::flat_set<ReplicaId> lazy;
    boost::container::flat_set<ReplicaId> to_prune;
  } relay;
  Dot sample;  // an own write whose acknowledgement measures the round trip; sequence 0: none
  Micros sampled_at{0};

  // ---- reports.h, peer_reports.h ----
  struct Reports {
    Micros asked_at{-1};  // of the unanswered request; negative: none
    Micros heard_at{-1};  // of its last report, or digest that matched
    // Of an untrusted peer: some of the writes in its last report that were missing here. Unlike
    // `applied`, it includes later writes of ids that are retired here.
    Clock ahead;
    bool is_queued = false;    // it is asked once another peer has answered
    bool is_deferred = false;  // until the sync window closes
    Micros gap_reported_at{-1};
    Micros gap_due = never;
    Micros announce_at = never;  // this replica's retired ids and writer id
    bool was_greeted = false;
    std::uint8_t unrequested_replies = 0;  // since it became opaque
    int puzzled = 0;            // its consecutive reports that say that it cannot interpret ours
    StateHash divergent_state;  // the last unequal hash that was reported
    // Detects a peer whose digests differ although its reports do not.
    StateHash equal_at;  // this replica's digest at the last equal report
    int mismatches = 0;
    bool digest_differed = false;
  } reports;

  // ---- ownership.h: claims of this node ----
  struct Claim {
    Dot reported;   // the peer has reported its clock with it
    Dot confirmed;  // and this replica has had everything in that clock
  } claim;

  // ---- transfers.h, reconciliation.h, copies.h ----
  struct Transfer {
    std::unique_ptr<OutgoingTransfer> outgoing;
    std::unique_ptr<IncomingTransfer> incoming;
    std::uint64_t last_received = 0;
    // A peer that accepted a delta but does not report its clock is served with backoff.
    KeptClock delivered;
    Micros next_at{0};
    Micros backoff{0};
  } transfer;
  struct Reconciliation {
    std::unique_ptr<OutgoingReconciliation> outgoing;
    std::unique_ptr<IncomingReconciliation> incoming;
  } reconciliation;
  struct Copy {
    Micros refused_until{0};
    Micros offer_at{0};
    Micros copies_until{0};              // it is fetching pages, so it needs no other transfer
    std::optional<Position> current_at;  // the last page waits until this is durable
  } copy;

  // ---- collection.h, rounds.h ----
  // The durable clock of its last complete report that this replica has caught up with.
  KeptClock stored;
  bool has_stored = false;
  struct Round {
    std::unique_ptr<transport::Census> pending;  // until all that its sender had is durable here
    std::uint64_t sent_version = 0;
    std::uint64_t known_version = 0;  // that it has shown to know
    Micros sent_at{0};
    bool owes_reply = false;
    std::uint64_t number = 0;  // of the last round that it mentioned
    Micros absent_since{0};
  } round;

  // ---- staleness.h; times are those of a hub's wall clock, in ms ----
  struct Staleness {
    std::optional<Micros> caught_up_at;     // when this hub last had all writes of that hub
    bool is_stale = false;                  // of a leaf, as it reported
    std::uint32_t version = 0;              // changes with is_stale
    std::optional<std::int64_t> synced_at;  // of a sibling
    bool has_answered = false;              // of a hub: it knows that this replica is stale
    std::optional<std::int64_t> asked_at;   // for the state that is on its way
    // This replica's clock when it had everything that the peer had at that time.
    std::optional<std::pair<std::int64_t, Clock>> mark;
  } staleness;

  // ---- repair.h: of a hub that lacks writes of a read-only space ----
  struct Surplus {
    Micros since{0};
    Clock clock;  // of this replica then
  };
  std::unique_ptr<Surplus> surplus;

 private:
  static void absorb(KeptClock& known, const Clock& reported, const Document& ours);
  static void absorb(Clock& known, const Clock& reported, const Document& ours);

  State state_ = State::unknown;
  KeptClock applied_;
  KeptClock durable_;
  KeptClock takeover_;
};

}  // namespace rejoin::node
