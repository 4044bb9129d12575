// What members_space holds besides the members' entries (docs/internals/formats.md).
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/context.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/types/flag.h"
#include "rejoin/crdt/types/map.h"
#include "rejoin/crdt/types/register.h"

namespace rejoin::node {

// A flag for each deleted space. The member list also reaches members that lack the space.
inline constexpr std::string_view deleted_spaces_map = "deleted_spaces";
inline std::string deleted_space_key(std::string_view space) {
  return hash_bytes(space).to_string();
}
// The key starts with the space's position (transport::SpaceRange).
inline std::uint64_t position_in_deleted_key(std::string_view key) {
  constexpr int hexadecimal = 16;
  const std::string_view digits = key.substr(0, 2 * sizeof(std::uint64_t));
  std::uint64_t position = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), position, hexadecimal);
  return position;
}
inline bool is_deleted_in(const Document& members, std::string_view space) {
  const MapView deleted = members.root().map(deleted_spaces_map);
  return deleted.contains(deleted_space_key(space), Type::enable_flag);
}

// A flag for each cluster number that was merged into this cluster.
inline constexpr std::string_view merged_clusters_map = "merged_clusters";
// A flag for each leaf that the cluster no longer waits for.
inline constexpr std::string_view absent_leaves_map = "absent";
// A register for each lineage of replica ids. Its value is the node that claims the escrow rights.
inline constexpr std::string_view claims_map = "claims";

// The value of a name in removed_members_map, or 0.
inline std::int64_t stored_removal_version(const Document& members, const std::string& name) {
  const MapView removed = members.root().map(removed_members_map);
  const std::optional<Value> version = removed.reg(name, Type::max_register).get();
  return version && version->is_integer() ? version->as_integer() : 0;
}
// The same as this node applies it. A restore empties the member list, but keeps these values.
inline std::int64_t removal_version(const Part& node, const Document& members,
                                    const std::string& name) {
  if (node.is_device() || name == node.options().name) return 0;
  const std::int64_t stored = stored_removal_version(members, name);
  const Badge::Restore* restored = node.restore_record();
  if (restored == nullptr || !restored->removals.contains(name)) return stored;
  return std::max(stored, restored->removals.at(name));
}
inline bool is_removal(std::int64_t version) { return version % 2 != 0; }
inline Status set_removal_version(Transaction& transaction, const std::string& name,
                                  std::int64_t version) {
  MapRef removed = transaction.root().map(removed_members_map);
  return removed.reg(name, Type::max_register).set(Value(version));
}

// Removes a member's entry and its claims.
inline Status remove_member_from(Transaction& transaction, const std::string& member) {
  MapRef claims = transaction.root().map(claims_map);
  for (const Child& claim : claims.children()) {
    if (claims.reg(claim.name).get() != Value(member)) continue;
    if (Status removed = claims.remove(claim.name, Type::reg); !removed.ok()) return removed;
  }
  return transaction.root().remove(member, Type::reg);
}

}  // namespace rejoin::node
