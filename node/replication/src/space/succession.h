// Decides which of the processes that start from copies of one store inherits its escrow rights.
//
// A restarted process that may hold rights writes a claim to the member list, in a register that is
// named after the store's lineage. It inherits once the other members have stored the claim, unless
// the register has received a claim that was not on its disk. A member that stores two claims shows
// the first to the author of the second, so at most one succeeds.
// docs/internals/replication.md, "Restarts", states the limits.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tables.h"

namespace rejoin::node {

class Succession : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Commits& commits;
    Exchange& exchange;
    Holdings& holdings;
    Membership& membership;
    OwnIds& own_ids;
    Peers& peers;
    Spaces& spaces;
  };
  Succession(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // The member list has been opened, or has taken a new lineage.
  void start();
  // The member list has changed. Gives the rights up if another process has claimed them.
  void look_for_rivals();
  // The peer has no claim of this lineage that is missing here, and has `durable` on disk.
  void confirm(const Peer& peer, const Clock& durable);

  // Writes the claim as soon as a peer is reachable.
  void request();
  bool is_granted() const;
  void tick();
  Micros deadline() const { return due_; }
  void look_again() { due_ = is_requested_ && !is_won_ ? now() : never; }

  // The time at which no witness needs to be waited for any more. A witness is a member that could
  // have writes of this store. One that is unreachable is given forget_after, counted from `since`
  // at the earliest. The result is a lower bound if it is in the future.
  Micros all_confirm_at(const SpaceReplica& space, const std::set<std::string>& confirmed_by,
                        Micros since) const;

  // Removes the claims of a member that leaves.
  static Status remove_claims(Transaction& transaction, const std::string& member);

 private:
  const Uses uses_;

  SpaceReplica* members() const;  // null unless the member list is open and durable
  std::vector<Dot> claims() const;
  bool needs_claim() const;
  void write_claim();

  std::string key_;         // of the register
  std::vector<Dot> known_;  // claims that are no rivals
  bool is_requested_ = false;
  Micros claim_from_ = never;  // until this node has caught up with some peer's member list
  bool is_won_ = false;
  std::optional<Dot> claim_;
  std::set<std::string> confirmed_by_;
  Micros first_confirmed_at_ = never;
  Micros due_ = never;
};

}  // namespace rejoin::node
