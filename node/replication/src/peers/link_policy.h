// What this node shares with a peer, and how far it relies on it.
//
// link_policy() is the only place that distinguishes members, leaves, hubs, devices, siblings and
// twins. The protocol asks the resulting policy. It is computed at the handshake, and again when
// the member list or this node's grant changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/bounded_millis.h"
#include "common/context.h"
#include "members/member_list.h"

namespace rejoin::node {

// What is known about a peer.
struct LinkFacts {
  bool is_restricted = false;  // DeviceIndex::is_restricted()
  bool is_twin = false;        // a further running process with the name of another peer
  bool is_member = true;       // in an overlay: both ends are in the member list
  bool is_leaf = false;        // it cannot be dialled
  std::string alias = {};      // DeviceRecord::alias

  // From its last hello.
  bool takes_copies = false;
  std::optional<transport::Terms> terms = {};  // without the grant
};

struct LinkPolicy {
  // ---- Spaces ----
  enum class Scope : std::uint8_t {
    all,          // except local_space
    member_list,  // only members_space, until both ends are members
    permitted,    // those that `permissions` and `filter` allow
  };
  Scope scope = Scope::all;
  Permissions permissions;
  std::optional<std::vector<std::string>> filter;  // patterns

  bool may_read(std::string_view space) const { return allows(space, false); }
  bool may_write(std::string_view space) const { return allows(space, true); }
  // Whether both ends exchange the member list, liveness and stability.
  bool is_within_cluster() const { return scope != Scope::permitted; }

  // ---- Trust ----
  // Its claims about disks, clocks, replica ids and other nodes are believed. Otherwise its
  // messages are checked against `permissions`, and it has its own share of every resource.
  bool trusted = true;
  // It reaches the cluster through this node, which decides by itself what is stable or retired.
  bool dependent = false;
  // Its word counts as that of the node with its name.
  bool primary = true;
  // It takes no part in stability rounds, and is told the stable clock instead.
  bool adopts_stability = false;

  // ---- Delivery ----
  bool on_tree = false;     // others' events are relayed along a broadcast tree, not only if missed
  bool is_hub = false;      // leaves may upload to it, so their rebases wait for its writes
  Micros patience = never;  // after this absence, the leaf at one end must rebase

  // ---- Messages ----
  bool takes_copies = false;

 private:
  bool allows(std::string_view space, bool writes) const;
};

LinkPolicy link_policy(const Part& node, const MemberList& members, const std::string& name,
                       const LinkFacts& facts);

}  // namespace rejoin::node
