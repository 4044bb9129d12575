// The decisions that a node makes when it starts. The runtime and the simulator both call these
// functions, so that the simulator tests the configuration that ships.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/core.h"

namespace rejoin::node {

struct NodeOptions;

// Returns the protocol options for a configuration. The caller adds `badge` and `random_seed`.
CoreOptions core_options(const NodeOptions& options);

// `memory_max` allows one awake space per this many bytes. An empty one takes about 23 kB.
inline constexpr std::size_t awake_space_bytes = std::size_t{128} << 10;

// Shrinks the protocol's buffers to fit NodeOptions::memory_max. 0 changes nothing.
void fit_to_memory(std::size_t memory_max, CoreOptions& core);

// Opens the member list. Call it after all other spaces are open. If the store has data but no
// member list, the configured peers and members and the `known_peers` become the members.
Status open_member_list(Core& core, bool has_store, std::vector<std::string> known_peers, Now now);

// Reads the member list and adds this node to it, with the endpoint at which peers can reach it.
void join_cluster(Core& core, const std::string& endpoint, Now now);

}  // namespace rejoin::node
