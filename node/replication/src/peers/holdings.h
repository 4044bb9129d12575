// What each peer holds of each space, as far as it told us or sent us itself.
#pragma once

#include "peers/kept_clock.h"
#include "tables.h"

namespace rejoin::node {

// Of one space at one peer.
class Holding {
 public:
  // `applied` includes `durable`. Entries of replica ids that are unknown here are kept only up to
  // a bound.
  const KeptClock& applied() const { return applied_; }
  const KeptClock& durable() const { return durable_; }
  bool has(const Clock& clock) const { return applied_.includes(clock); }

  void learn(const Clock& applied, const Document& ours) { absorb(applied_, applied, ours); }
  void learn(const Dot& applied) { applied_.advance(applied); }
  // It said to keep this: of what is in `applied`, which is told first.
  void learn_durable(const Clock& reported, const Document& ours);
  // After an id was named again: who lacks nothing of retired ids has what it had written, too.
  void named_again(const Dot& last);

  // What was durable here when the peer's incarnation was confirmed. Until it has all of that, it
  // may be one that began anew, and must take over our state in one step: it gets no single events.
  void expect_takeover(const Clock& durable) { takeover_ = durable; }
  bool must_take_over();
  // The same where it is not known to keep all that retired ids wrote. (What else is kept here of
  // its clocks is told as ours is, and takes it to have that.)
  bool may_lack_retired() const { return may_lack_retired_; }
  void set_may_lack_retired(bool may) { may_lack_retired_ = may; }

  // It said that it does not have the space.
  bool lacks() const { return lacks_; }
  void set_lacks(bool lacks) { lacks_ = lacks; }
  // What its last report said; nil: none did.
  const ReplicaId& writes_as() const { return writes_as_; }
  void set_writes_as(const ReplicaId& id) { writes_as_ = id; }
  // Whether `applied` has been complete once: a report was understood, or the state was equal.
  bool is_known() const { return is_known_; }
  void set_known() { is_known_ = true; }

  template <class Visit>
  void for_each_clock(Visit visit) {
    for (KeptClock* clock : {&applied_, &durable_, &takeover_}) visit(*clock);
  }

 private:
  static void absorb(KeptClock& known, const Clock& reported, const Document& ours);
  static void absorb(Clock& known, const Clock& reported, const Document& ours);

  KeptClock applied_;
  KeptClock durable_;
  KeptClock takeover_;
  bool may_lack_retired_ = false;
  bool lacks_ = false;
  bool is_known_ = false;
  ReplicaId writes_as_;
};

class Holdings : Part {
 public:
  struct Uses {
    PeerClocks& peer_clocks;
  };
  Holdings(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  Holding& at(const SpaceReplica& space, const Peer& peer);
  // Null where nothing was heard of its present process.
  const Holding* find(const SpaceReplica& space, const Peer& peer) const {
    return links_.find(space, peer);
  }
  bool lacks(const SpaceReplica& space, const Peer& peer) const {
    const Holding* known = find(space, peer);
    return known && known->lacks();
  }
  void expect_takeover(const SpaceReplica& space, const Peer& peer);

  // After the peer was found to have what is here: all clocks that are kept of it may share memory.
  void share_clocks(const SpaceReplica& space, const Peer& peer);
  // Our clock when a peer had the same last.
  const KeptClock& agreed(const SpaceReplica& space) const { return agreed_[space]; }

 private:
  const Uses uses_;

  PerLink<Holding> links_{context_};
  PerSpace<KeptClock> agreed_{context_};
};

}  // namespace rejoin::node
