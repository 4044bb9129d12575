// Removing spaces: dropping the local copy, and deleting a space on all members
// (docs/internals/protocol.md, "Removing spaces").
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "catalog/drop_check.h"
#include "catalog/held_ledger.h"
#include "catalog/loads.h"
#include "catalog/local_held_writes.h"

namespace rejoin::node {

class Removals : Part {
 public:
  struct Uses {
    Agenda& agenda;
    Catalog& catalog;
    const DeviceIndex& devices;
    DormantIndex& dormant;
    Driver& driver;
    HeldLedger& held;
    Loads& loads;
    LocalHeldWrites& local_held;
    BatchQueue& log;
    MemberList& members;
    Opener& opener;
    PeerTable& peers;
    Sender& sender;
    Waker& waker;
  };
  Removals(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void use_history(Core::MissingEvents missing) { missing_events_ = std::move(missing); }
  Status drop(OpenSpace& space, const std::string& peer, const DropOptions& wanted);
  void release_drop(const std::string& space);
  // Removes a dormant space without loading it.
  void discard(const DormantRow& row, bool is_deleted);
  std::string cancel_drop(OpenSpace& space);
  // On a device: asks the hub whether it stores the spaces that the rule no longer includes, with
  // exponential backoff. Each is dropped when the hub confirms that.
  void return_withdrawn(const Peer& hub);
  void on_check(const Peer& peer, const transport::Copy& message);
  void on_confirmation(const Peer& peer, const transport::Copy& message);

  Status delete_everywhere(const std::string& space, const std::string& author);
  void on_deletion(const std::string& space);  // a hub tells this device
  void on_members_changed();
  void on_load(const OpenSpace& space);
  void review_soon() { review_at_ = now(); }

  void tick();
  Micros deadline() const { return std::min(review_at_, ask_at_); }
  std::vector<RemovedSpace> take() { return std::exchange(removed_, {}); }

 private:
  struct Drop {
    std::string peer;
    std::uint64_t nonce = 0;
    bool needs_events = false;
    bool is_held = false;
    std::string obstacle = {};  // why it has not completed
  };

  Result<std::vector<MissingWrites>> missing_events(const Replica& replica) const;
  Status check_events(const Replica& replica, std::string_view missing_at_peer) const;
  bool is_outside_rule(const Replica& replica) const;
  bool can_return(const Replica& replica) const;
  Status write_tombstone(const std::string& space, const std::string& author);
  std::size_t count_tombstones() const;
  void remove_deleted();
  Status discard_deleted();
  void remove(OpenSpace& space, bool is_deleted);

  const Uses uses_;
  Core::MissingEvents missing_events_;
  std::map<std::string, Drop> drops_;  // by space
  Micros ask_at_ = never;
  Micros returned_at_{0};          // the last attempt of return_withdrawn()
  std::size_t tombstones_ = 0;     // at the last review
  std::set<std::uint64_t> swept_;  // positions of tombstones at which no row is left
  Micros review_at_ = never;
  std::vector<RemovedSpace> removed_;
};

// A reachable peer that supports disk-to-disk copies, or why it is none.
Result<const Peer*> find_copying_peer(const PeerTable& peers, const std::string& name);

}  // namespace rejoin::node
