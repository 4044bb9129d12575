// The overlay: the members with which this node is linked, as in HyParView's active view
// (docs/internals/protocol.md). This part answers requests; neighbour_search.h makes them.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/gossip.h"
#include "cluster/rare_spaces.h"
#include "links/links.h"

namespace rejoin::node {

// What the search has learned from refusals and departures.
struct SearchHistory {
  std::map<std::string, Micros> tried;          // when each stopped being a candidate or neighbour
  std::map<std::string, std::string> referred;  // the endpoints of members that others named
  int refusals = 0;                             // since this node had a neighbour
  int seed_rounds = 0;                          // the same: how often `peers` were asked
  int connected_refusals = 0;                   // since this node last lost a neighbour
  Micros next_search{0};                        // after too many of those
};

class Neighbours : Part {
 public:
  // In exchange intervals: how long a candidate on a fast link may take to answer, and until it is
  // asked again.
  static constexpr int candidate_intervals = 2;
  // After this many refusals, a node that is not a leaf assumes that all others are full.
  static constexpr int connected_refusals_max = 32;

  struct Uses {
    Gossip& gossip;
    Links& links;
    MemberList& members;
    PeerTable& peers;
    RareSpaces& rare;
    Sender& sender;
  };
  Neighbours(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Changing a peer's standing ----
  // An urgent request makes the peer drop another neighbour if it is full.
  void make_candidate(const std::string& name, const std::string& endpoint, bool is_urgent = false);
  void ask(const Peer& candidate);
  // A dead endpoint looks like a slow one. So the candidate's place is freed for another member,
  // but its connection and its handshake continue.
  void mark_overdue(const Peer& candidate);
  void give_up_overdue();  // those that have had time for the slowest supported link
  Micros candidate_timeout() const;
  void accept(const Peer& peer);
  void part(const Peer& peer, bool tell);
  void on_message(const Peer& peer, const transport::Neighbour& message);
  void on_unreachable(const Peer& peer);
  void tell_parted(const Peer& peer);

  void hang_up(const std::string& name) { dials_.push_back(Dial{name, "", true}); }
  std::vector<Dial> take_dials() { return std::exchange(dials_, {}); }

  // ---- Neighbours that are not leaves ----
  std::size_t count(bool with_candidates = false) const;
  std::size_t wanted() const;
  std::size_t most() const;
  const Peer& draw() const;  // there must be one

  // Names the limit if it has recently kept a leaf out; otherwise empty.
  std::string leaf_limit_problem(Now at) const;

  SearchHistory history;

 private:
  void choose_endpoint(Peer& peer, const std::string& endpoint);
  void on_request(const Peer& peer, const transport::Neighbour& message);
  void on_refusal(const Peer& peer, const transport::Neighbour& message);
  bool has_room_for(const Peer& peer, const transport::Neighbour& message);
  bool accepts_leaf(const Peer& leaf, bool is_urgent);
  void turn_away(const Peer& peer, transport::Neighbour::Step step);

  const Uses uses_;
  std::vector<Dial> dials_;
  std::string refused_leaf_;  // the last one that leaves_max kept out
  Micros refused_leaf_at_{0};
};

}  // namespace rejoin::node
