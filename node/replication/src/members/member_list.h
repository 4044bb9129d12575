// The members of the cluster, as last read from members_space, and which of them are alive.
// cluster/membership.h keeps it up to date.
#pragma once

#include <boost/container/flat_map.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/context.h"
#include "members/liveness.h"
#include "members/member_entry.h"
#include "members/successors.h"

namespace rejoin::node {

// The participants of stability rounds.
struct Roster {
  Roster(std::vector<std::string> members, const std::string& own_name);
  std::optional<std::size_t> place_of(const std::string& member) const;

  std::vector<std::string> names;  // sorted
  std::uint64_t hash = 0;
  std::optional<std::size_t> self;  // unset if this node takes no part
};

class MemberList : Part {
 public:
  using Entries = boost::container::flat_map<std::string, std::string, std::less<>>;

  explicit MemberList(Context& context);

  bool has_overlay() const { return options().overlay.has_value(); }
  // Whether CoreOptions::members fixes the members.
  bool is_fixed() const { return is_fixed_; }
  bool is_outsider(const std::string& name) const { return is_fixed_ && !roster.place_of(name); }
  // Whether every node is linked with all others, or with those that its options name.
  bool has_full_mesh() const { return !has_overlay() || entries.size() <= mesh_members_max; }
  // Whether both this node and `name` have an entry.
  bool is_member(const std::string& name) const;
  MemberEntry entry_of(const std::string& name) const;  // empty if it has none
  Life life_of(const std::string& member) const { return liveness.of(member); }
  std::uint64_t liveness_hash() const { return has_overlay() ? liveness.hash() : 0; }
  // Whether this is the first running member that is not a leaf. It acts for the whole cluster.
  bool is_first_running() const;

  // Schedules the maintenance of the list and the overlay.
  void review_in(Micros delay) { review_at = std::min(review_at, now() + delay); }

  Entries entries;            // an encoded MemberEntry for each name
  std::uint64_t version = 0;  // grows when those or the roster change
  // The names that were removed by hand, and are refused. `entries` omits them.
  std::set<std::string> removed;
  Roster roster;
  Liveness liveness;
  Micros complete_from{0};  // until then, members that hold data may be missing from the list
  Micros device_patience;   // how long the hubs wait for their devices; 0 without a hub
  bool is_leaving = false;  // this node has removed its own entry
  bool is_stopping = false;
  std::map<NodeKey, Micros> left_at;  // of the members that have gone within `peer_timeout`
  Successors successors;
  bool is_handing_over = false;  // cluster/seats.h
  Micros return_seats_at = never;
  bool is_stale = true;  // the space, or what this node's entry should be, has changed
  Micros review_at;

 private:
  bool is_fixed_;
};

}  // namespace rejoin::node
