// Paces the requests for clock reports when many spaces differ from a peer's.
//
// One request per space at once would overflow the transport's queue, so only a window of them is
// unanswered at a time. Losing an entry is harmless: the next anti-entropy round adds it again.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class ReportQueue : Part {
 public:
  struct Uses {
    Peers& peers;
    Reports& reports;
    Spaces& spaces;
    Transfers& transfers;
    Visibility& visibility;
  };
  ReportQueue(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Requests a report as soon as the window allows.
  void add(SpaceReplica& space, const Peer& peer);
  // Requests one when a transfer can start. By then, the peer may have the data from another node.
  void add_blocked(const SpaceReplica& space, const Peer& peer);
  void note_report(const SpaceReplica& space, const Peer& peer, bool is_answer);
  void remove(const SpaceReplica& space, const Peer& peer);
  // Called after each message from the peer, which may have freed the window or a transfer slot.
  void drain(const Peer& peer);

 private:
  const Uses uses_;

  void on_close(const SpaceReplica& space) override;
  void on_reset(const Peer& peer) override { peers_[peer] = {}; }

  // Served round-robin, so that spaces that differ in every round do not starve the others.
  struct Waiting {
    std::set<std::uint32_t> spaces;
    std::uint32_t cursor = 0;

    std::uint32_t pop();
  };
  struct Request {
    std::uint32_t space = 0;
    Micros sent_at{0};
  };
  struct State {
    Waiting differing;
    Waiting blocked;
    std::vector<Request> unanswered;  // oldest first
  };

  std::size_t window() const;
  std::size_t count_unanswered(const Peer& peer);
  void request(SpaceReplica& space, const Peer& peer);

  PerPeer<State> peers_;
};

}  // namespace rejoin::node
