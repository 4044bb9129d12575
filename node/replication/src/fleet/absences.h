// Stops waiting for leaves that have been absent for `member_away_after` and can rebase. Such a
// leaf leaves the member list, stays listed as absent, and enters itself again when it returns.
#pragma once

#include <string>
#include <vector>

#include "context.h"

namespace rejoin::node {

class Absences : Part {
 public:
  struct Uses {
    Commits& commits;
    Membership& membership;
    Peers& peers;
    Spaces& spaces;
  };
  Absences(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Part of Membership::tick().
  void review();
  std::vector<std::string> given_up() const;
  // Removes the record of an absence. Returns false if there is none.
  bool forget(const std::string& name, const std::string& author);

 private:
  const Uses uses_;

  void remove_devices();
  void suspect_unseen_leaves();
  void give_up(const std::string& leaf);

  Micros hub_missed_at_{0};  // when a member that is not a leaf was last found missing
  bool was_hub_missing_ = false;
  bool has_suspected_ = false;
};

}  // namespace rejoin::node
