// With whom of the members this node talks, in the manner of HyParView's active view. Without an
// overlay: with all peers.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tables.h"

namespace rejoin::node {

enum class Standing {
  none,       // talks to us, or did; nothing but hello and neighbour is exchanged
  candidate,  // is asked whether it wants to be our neighbour
  neighbour,
};

class Neighbours : Part {
 public:
  struct Uses {
    Devices& devices;
    Exchange& exchange;
    Interest& interest;
    Membership& membership;
    Peers& peers;
    Sender& sender;
    Uplink& uplink;
  };
  Neighbours(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  Standing standing(const Peer& peer) const {
    return options().overlay ? peers_[peer].standing : Standing::neighbour;
  }
  std::vector<Dial> take_dials() { return std::exchange(dials_, {}); }

  // Parts with those who are too many or do not answer, and seeks others.
  void tend();
  void make_candidate(const std::string& name, const std::string& endpoint);
  void discovered(const std::string& name);  // Core::discovered
  // For a node that is stopping. Members that are stopping too refuse, so it soon finds one that
  // is not, although it no longer learns of their marks.
  void seek_staying();
  void hang_up(const std::string& name) { dials_.push_back(Dial{name, "", true}); }
  void ask(const Peer& peer);
  void on_neighbour(const Peer& peer, const transport::Neighbour& message);
  void become(const Peer& peer);
  // Nothing more is said to it, and what it says is not listened to.
  void part(const Peer& peer, bool tell);
  void tell_parted(const Peer& peer);
  void lost(const Peer& peer);  // it is silent
  // A twin continues where its process was before another one replaced it.
  void copy_standing(const Peer& from, const Peer& to);
  // Names the limit if it has recently kept a leaf out; otherwise empty.
  std::string leaf_limit_problem(Now at) const;

  // Neighbours that are leaves, or are none.
  std::size_t count(bool leaves, bool candidates) const;
  std::size_t most() const;
  bool is_leaf(const Peer& peer) const { return peers_[peer].leaf; }

 private:
  const Uses uses_;

  struct State {
    Standing standing = Standing::none;
    bool leaf = false;     // cannot be dialled
    bool urgent = false;   // of a candidate: it is to make room
    std::string endpoint;  // as it said, or who named it
    Micros candidate_since{0};
    Micros parted_at{-1};  // when it was told that it is no neighbour; negative: never
    Micros refused_at{-1};  // when it was told about leaves_max
  };
  std::size_t wanted() const;
  const Peer& draw() const;
  bool is_free(const std::string& name, std::string_view entry) const;  // to be asked
  std::vector<std::string> list_alive() const;                          // of those. O(members)
  std::vector<std::string> list_dead() const;  // and peers of whom nobody here has heard
  bool is_our_turn(const std::vector<std::string>& dead);
  void seek();
  void seek_earlier_name();
  void seek_referred(std::size_t have, std::size_t wanted);
  void back_off(const Peer& refusing);
  void on_device(const Peer& peer, transport::Neighbour::Step step);
  bool accepts_leaf(const Peer& leaf, bool is_urgent);
  void turn_away(const Peer& peer, transport::Neighbour::Step step);

  PerPeer<State> peers_;
  Micros next_probe_{0};                 // of one that is believed dead
  std::map<std::string, Micros> tried_;  // when one was no candidate any more, and was not taken
  std::map<std::string, std::string> referred_;  // whom others named: endpoints
  int refusals_ = 0;                             // since this node had a neighbour
  int seed_rounds_ = 0;                          // the same: how often options.peers were asked
  Micros next_seeds_{0};                         // when they are asked again
  int connected_refusals_ = 0;                   // since this node last lost a neighbour
  Micros next_search_{0};                        // for more neighbours, after too many of those
  std::vector<Dial> dials_;
  std::string refused_leaf_;  // the last one that leaves_max kept out
  Micros refused_leaf_at_{0};
};

}  // namespace rejoin::node
