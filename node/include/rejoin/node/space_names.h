// The names of a node's own spaces, and patterns of names.
#pragma once

#include <string_view>

namespace rejoin::node {

// The space in which a cluster keeps who its members are: a map by node name. A node enters itself
// when it starts, and anybody may take one out. Whoever hosts a core opens it with the others.
inline constexpr char members_space[] = "rejoin.members";
// A map in members_space, with a max_register for each name that was ever removed by hand. Each
// removal and each admission adds 1, so the name is refused while its value is odd.
inline constexpr char removed_members_map[] = "removed";
// The hubs' records of their devices (DeviceRecord). A core that has device rules opens it.
inline constexpr char devices_space[] = "rejoin.devices";
// What a node remembers about its hubs, held writes and overspent counters. It is never replicated.
inline constexpr char local_space[] = "rejoin.local";
inline bool is_system_space(std::string_view name) {
  return name == members_space || name == devices_space || name == local_space;
}

bool matches(std::string_view pattern, std::string_view name);

}  // namespace rejoin::node
