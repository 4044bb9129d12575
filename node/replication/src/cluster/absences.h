// Removes the members of an overlay that stay away: dead ones, those that asked for it when they
// stopped, and leaves that can rebase. Such a leaf stays listed as absent, and enters itself again
// when it returns. A member that was refused for its protocol version is never removed.
#pragma once

#include <string>
#include <vector>

#include "cluster/membership.h"

namespace rejoin::node {

class Absences : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    Gossip& gossip;
    MemberList& members;
    Membership& membership;
    const PeerTable& peers;
  };
  Absences(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void review();
  // Removes a member, the record of its absence, or both.
  Status remove(const std::string& member, const std::string& author);
  std::vector<std::string> absent_leaves() const;

 private:
  bool is_due(Micros when);  // otherwise schedules a review
  void remove_when_due(const std::string& member, Micros when);
  void remove_the_dead();
  void remove_the_stopped();
  void remove_devices();
  void suspect_unseen_leaves();
  void give_up_leaves();
  void give_up(const std::string& leaf);
  bool end_absence(const std::string& name, const std::string& author);

  const Uses uses_;
  Micros outnumbered_at_{0};  // when no more than half of the members were last believed alive
  Micros hub_missed_at_{0};   // when a member that is not a leaf was last found missing
  bool was_hub_missing_ = false;
  bool has_suspected_ = false;
};

}  // namespace rejoin::node
