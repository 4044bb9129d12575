// Removing spaces: dropping the local copy, and deleting a space on all members
// (docs/internals/protocol.md, "Removing spaces").
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "rejoin/transport/message.h"
#include "tables.h"

namespace rejoin::node {

// Whether the member list has a tombstone for this space.
bool is_deleted_in(const Document& members, std::string_view space);

class Removals : Part {
 public:
  struct Uses {
    Commits& commits;
    Log& log;
    Membership& membership;
    Peers& peers;
    Rebases& rebases;
    Sender& sender;
    Spaces& spaces;
    Visibility& visibility;
  };
  Removals(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  Status drop(SpaceReplica& space, const std::string& peer);
  void cancel_drop(SpaceReplica& space);
  void on_check(const Peer& peer, const transport::Copy& message);
  void on_confirmation(const Peer& peer, const transport::Copy& message);

  Status delete_everywhere(const std::string& space, const std::string& author);
  void on_deletion(const std::string& space);  // a hub tells this device
  void members_changed(const SpaceReplica& members);

  void tick();
  Micros deadline() const { return std::min(review_at_, ask_at_); }
  std::vector<RemovedSpace> take() { return std::exchange(removed_, {}); }

 private:
  const Uses uses_;

  struct Drop {
    std::string peer;
    std::string check;  // a nonce, whether the space is durable, and its clock
  };

  void on_open(const SpaceReplica& space) override;
  void on_close(const SpaceReplica& space) override { drops_.erase(space.name); }
  Status check_support() const;
  Status write_tombstone(const std::string& space, const std::string& author);
  void remove_deleted();
  void remove(SpaceReplica& space, bool is_deleted);

  std::map<std::string, Drop> drops_;  // by space
  Micros ask_at_ = never;
  std::size_t tombstones_ = 0;  // at the last review
  Micros review_at_ = never;
  std::vector<RemovedSpace> removed_;
};

}  // namespace rejoin::node
