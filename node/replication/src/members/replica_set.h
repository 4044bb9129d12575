// The nodes that hold a space: all that its replica knows about the members of the cluster.
//
// Stability, expiry, erasure, ownership and the confirmation of rights wait for this set. Every
// space has all members in its set, and a replica excuses those that turn out to lack it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "members/member_list.h"

namespace rejoin::node {

class ReplicaSet : Part {
 public:
  ReplicaSet(Context& context, const MemberList& members) : Part(context), members_(members) {}

  // ---- Who is waited for ----
  // The members or, until another one is known, this node and the peers that it is configured with.
  // A device waits for no other node.
  std::vector<std::string> names() const;
  // The members alone, without those peers. It is empty until the member list has been read.
  const Roster& roster() const { return members_.roster; }
  bool is_known() const { return !roster().names.empty(); }
  // The nodes that are asked after a restart whether they have more of this node's writes.
  const std::vector<std::string>& witnesses() const;
  bool is_alone() const;  // no other node will ever report
  // False while holders may be missing: after a restore, and before an overlay has been joined.
  bool is_complete() const;
  Micros complete_from() const { return members_.complete_from; }  // after a restore
  // How long the hubs wait for their devices, which are not in the set; 0 without a hub.
  Micros device_patience() const { return members_.device_patience; }
  // A node that is not among the fixed members adopts their stable clock, as a device does.
  bool is_outsider() const { return members_.is_outsider(options().name); }
  std::uint64_t version() const { return members_.version; }

  // ---- How they are linked ----
  bool has_overlay() const { return members_.has_overlay(); }
  bool is_fixed() const { return members_.is_fixed(); }
  bool has_full_mesh() const { return members_.has_full_mesh(); }

  // ---- Each of them ----
  MemberEntry entry_of(const std::string& name) const { return members_.entry_of(name); }
  Life life_of(const std::string& name) const { return members_.life_of(name); }
  bool has_just_left(NodeKey node) const { return members_.left_at.contains(node); }
  const Successors& successors() const { return members_.successors; }

  // ---- This node ----
  bool is_leaving() const { return members_.is_leaving; }
  bool is_handing_over() const { return members_.is_handing_over; }

 private:
  bool knows_other_members() const { return is_fixed() || roster().names.size() > 1; }
  bool is_other_peer(const std::string& peer) const;

  const MemberList& members_;
};

}  // namespace rejoin::node
