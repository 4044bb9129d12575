// Replica ids whose writers are gone: when they leave the clock, and what is made of a clock that
// leaves out others than ours (docs/internals/protocol.md, "Retired replica ids").
#pragma once

#include <optional>
#include <set>

#include "tables.h"

namespace rejoin::node {

class Retirement : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Census& census;
    Changes& changes;
    Collection& collection;
    Exchange& exchange;
    Holdings& holdings;
    Log& log;
    Membership& membership;
    PeerClocks& peer_clocks;
    Peers& peers;
    Reports& reports;
    Spaces& spaces;
    Timers& timers;
  };
  Retirement(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- What others leave out ----
  // What a peer reported, told as our clock is.
  struct Told {
    Clock applied;
    std::optional<Clock> durable;  // nothing where our clocks cannot say it
    bool lacks_retired;
  };
  // Nothing when it cannot be told. Names ids again of which the peer has more than they wrote,
  // if it `may_write`.
  std::optional<Told> understand(SpaceReplica& space, const transport::ClockReport& message,
                                 bool may_write);
  // Without the ids that are retired here.
  static Clock listed(const SpaceReplica& space, Clock clock);
  // Whether everything is here that somebody has whose clock leaves `retired` out.
  static bool has_all(const SpaceReplica& space, const Clock& clock, const StateHash& retired);

  // ---- What we leave out ----
  // After an id was named again: what it had written before. Nothing when it was not left out.
  void named_again(const SpaceReplica& space, const Dot& last);
  // After ids were left out of the document's clock: out of all others. `known` says what there was
  // of each before; of others nobody is known to have anything.
  void leave_out(SpaceReplica& space, const Clock& known);
  // Has our clock leave out the ids that the delta's does, where that can be told: what becomes of
  // it must not depend on anything that the log does not say.
  bool leave_out_the_same(SpaceReplica& space, const Delta& delta);
  // Of a report that was understood: its clock, and as it was told.
  void retire_what_is_retired_there(SpaceReplica& space, const Clock& named, const Clock& told);

  // ---- When ----
  void look_soon(SpaceReplica& space);
  void run(SpaceReplica& space) {
    if (spaces_[space].due <= now()) retire(space);
  }
  Micros deadline(const SpaceReplica& space) const { return spaces_[space].due; }
  void retire(SpaceReplica& space);
  // Whether there are ids that are to go.
  bool has_strangers(const SpaceReplica& space) const { return spaces_[space].has_strangers; }

  // ---- Telling the others, and under which id this node writes ----
  void tell_all(SpaceReplica& space);
  Micros tell_when_due(SpaceReplica& space, const Peer& peer);
  // The peer need not be told any more when it names nothing of that.
  void note_what_is_named(const SpaceReplica& space, const Peer& peer, const Clock& applied);
  void greet(const Peer& peer);

 private:
  const Uses uses_;

  struct State {
    bool has_strangers = false;
    Micros due = never;
    Micros looked_at{-1};
  };
  struct Link {
    Micros tell_due = never;
  };
  void restore(SpaceReplica& space, const Clock& ids);
  void retire(SpaceReplica& space, const Clock& gone);  // all of which is durable here
  void retire_by_census(SpaceReplica& space);
  std::set<ReplicaId> present_ids(const SpaceReplica& space) const;

  PerSpace<State> spaces_{context_};
  PerLink<Link> links_{context_};
};

}  // namespace rejoin::node
