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

#include "catalog/driver.h"
#include "members/restore_wait.h"

namespace rejoin::node {

class Succession : Part {
 public:
  struct Uses {
    Catalog& catalog;
    DormantIndex& dormant;
    Driver& driver;
    const ReplicaSet& members;
    PeerTable& peers;
    const RestoreWait& restore;
  };
  Succession(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void start();  // the member list has been opened
  // Leaves the rights of all durable spaces to another process. `except` has a new id already.
  void start_new_lineage(const std::string& reason, const OpenSpace* except = nullptr);
  // The member list has changed. Gives the rights up if another process has claimed them.
  void look_for_rivals();
  // The peer has no claim of this lineage that is missing here, and has `durable` on disk.
  void confirm(const Peer& peer, const Clock& durable);
  void on_witnesses_changed() { due_ = is_requested_ && !is_won_ ? now() : never; }

  // Lets a space inherit its rights if that is safe by now.
  void review(OpenSpace& space);
  void review_all_soon() { review_at_ = now(); }

  void tick();
  Micros deadline() const { return std::min(due_, review_at_); }

 private:
  OpenSpace* members() const;  // null unless the member list is open and durable
  std::vector<Dot> claims() const;
  // A restored disk lacks the node's own claims. Until the members have returned them, the node
  // makes no claim and has no rival.
  bool is_relearning_claims() const;
  void finish_relearning();
  bool needs_claim() const;
  void request_claim();
  void advance_claim();
  void write_claim();

  const Uses uses_;
  std::string key_;         // of the register
  std::vector<Dot> known_;  // claims that are no rivals
  bool is_requested_ = false;
  Micros claim_from_ = never;  // until this node has caught up with some peer's member list
  bool is_won_ = false;
  std::optional<Dot> claim_;
  std::set<std::string> confirmed_by_;
  Micros first_confirmed_at_ = never;
  Micros due_ = never;
  Micros review_at_ = never;
};

}  // namespace rejoin::node
