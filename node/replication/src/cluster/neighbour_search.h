// Chooses the members to ask as neighbours, so that the overlay stays connected.
// A device uses uplink.h instead.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/neighbours.h"

namespace rejoin::node {

class NeighbourSearch : Part {
 public:
  struct Uses {
    Gossip& gossip;
    MemberList& members;
    Neighbours& neighbours;
    const PeerTable& peers;
    RareSpaces& rare;
  };
  NeighbourSearch(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Parts with surplus neighbours, and seeks others in place of silent candidates.
  void review();
  void on_discovered(const std::string& name);  // Core::discovered
  // For a node that is stopping. Members that are stopping too refuse, so it soon finds one that is
  // not, although it no longer learns of their marks.
  void seek_staying();

 private:
  bool is_free(const std::string& name, std::string_view entry) const;  // to be asked
  std::vector<std::string> list_alive() const;  // of those, sorted. O(members)
  std::vector<std::string> list_dead() const;   // and the seeds that are not members
  std::size_t count_candidates() const {
    return uses_.neighbours.count(true) - uses_.neighbours.count();
  }
  void ask(const std::string& member, bool is_urgent = false);
  std::string take_random(std::vector<std::string>& names);
  void expire_attempts();
  void seek_members();
  void seek_carriers(std::vector<std::string>& free);
  void seek_referred(std::size_t have, std::size_t wanted);
  void seek_earlier_name();
  void seek_seeds();
  void probe_the_dead(const std::vector<std::string>& dead);
  Micros attempt_time() const {
    return Neighbours::candidate_intervals * options().exchange_interval;
  }

  const Uses uses_;
  Micros next_seeds_{0};
  Micros next_probe_{0};
};

}  // namespace rejoin::node
