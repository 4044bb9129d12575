// Reconciliation: catching up one that cannot be told what it lacks, because removals that it has
// not seen are forgotten here, by finding out which cells differ. That costs a look at every cell,
// when it is needed, which is rarely; and no index has to follow each write.
#pragma once

#include <memory>
#include <optional>

#include "catch_up/comparison.h"
#include "tables.h"

namespace rejoin::node {

class Comparisons : Part {
 public:
  struct Uses {
    Exchange& exchange;
    Holdings& holdings;
    Interest& interest;
    OwnIds& own_ids;
    Peers& peers;
    Rebases& rebases;
    Reports& reports;
    Scheduler& scheduler;
    Sender& sender;
    Timers& timers;
    Transfers& transfers;
    Visibility& visibility;
  };
  Comparisons(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- The side that has more ----
  void start(SpaceReplica& space, const Peer& peer);
  bool is_sending(const SpaceReplica& space, const Peer& peer) const;
  void stop_sending(const SpaceReplica& space, const Peer& peer);
  void on_sketch_answer(const Peer& peer, const transport::SketchAnswer& message);

  // ---- The side that lacks something ----
  void on_sketch(const Peer& peer, const transport::Sketch& message);
  // When the peer's last symbols came; nothing where none do.
  std::optional<Micros> received_at(const SpaceReplica& space, const Peer& peer) const;
  // Says which of our cells the delta judges. False when it is not of a comparison of ours, or came
  // too late: what we learned meanwhile was not compared.
  bool say_what_it_judges(const SpaceReplica& space, const Peer& peer, Delta& delta);

  Micros run(SpaceReplica& space, const Peer& peer);

 private:
  const Uses uses_;

  struct Link {
    std::unique_ptr<OutgoingComparison> outgoing;
    std::unique_ptr<IncomingComparison> incoming;
  };
  bool needs_nothing(const SpaceReplica& space, const Peer& peer, const Clock& theirs,
                     const StateHash& retired) const;
  void send_symbols(SpaceReplica& space, const Peer& peer);
  void answer(const SpaceReplica& space, const Peer& peer);

  PerLink<Link> links_{context_};
};

}  // namespace rejoin::node
