// Giving a peer what it lacks: what it has is known from its report, plan.h says how, and the
// others do it.
#pragma once

#include "catch_up/plan.h"
#include "tables.h"

namespace rejoin::node {

class CatchUp : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Comparisons& comparisons;
    Copies& copies;
    Holdings& holdings;
    Peers& peers;
    ReportQueue& report_queue;
    Sender& sender;
    Transfers& transfers;
    Visibility& visibility;
  };
  CatchUp(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // To one that has `reported`. `gap`: it proves that something before was lost.
  void give(SpaceReplica& space, const Peer& peer, const Clock& reported, bool gap);
  // The state, to one that lacks something of a retired id, whatever else it has.
  void hand_over(SpaceReplica& space, const Peer& peer, const Clock& reported);

 private:
  const Uses uses_;

  // What of ours is news to it, and not on its way; nothing: all of it is.
  std::optional<Clock> missing_from(SpaceReplica& space, const Peer& peer, const Clock& reported,
                                    const Clock& have, bool gap);
  Clock without_news(const SpaceReplica& space, Clock have, Micros since) const;
  void transfer(SpaceReplica& space, const Peer& peer, const Clock& reported, Way way);
};

}  // namespace rejoin::node
