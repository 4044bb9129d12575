#include "config/startup.h"

#include <algorithm>

#include "config/config.h"
#include "rejoin/api/options.h"

namespace rejoin::node {

CoreOptions core_options(const NodeOptions& options) {
  CoreOptions core;
  core.name = options.name;
  core.cluster = options.cluster;
  for (const auto& [name, endpoint] : options.peers) core.peers.push_back(name);
  core.members = options.members;
  if (options.overlay) {
    OverlayOptions& overlay = core.overlay.emplace();
    overlay.region = options.overlay->region;
    overlay.leaf = options.overlay->leaf;
    overlay.neighbours = static_cast<std::size_t>(options.overlay->neighbours);
    overlay.remove_dead_after = options.overlay->remove_dead_after;
    overlay.leave_after = options.overlay->leave_after;
    if (options.overlay->leaves_max > 0) {
      overlay.leaves_max = static_cast<std::size_t>(options.overlay->leaves_max);
    }
  }
  core.exchange_interval = options.exchange_interval;
  core.peer_timeout = options.peer_timeout;
  core.idle_interval = options.idle_interval;
  core.metered = options.metered;
  core.metered_peers = options.metered_peers;
  core.member_away_after = options.member_away_after;
  core.forget_after = options.forget_after;
  core.compact_after_removals = static_cast<std::size_t>(options.compact_after_removals);
  core.clock_ahead_max = options.clock_ahead_max;
  core.clock_doubt = options.clock_doubt;
  core.link_bytes_per_second = options.link_bytes_per_second;
  core.carried = options.carried;
  core.devices = options.devices;
  for (const DeviceRule& rule : options.devices) {
    for (std::string& pattern : writable_patterns(rule)) {
      core.carried.push_back({std::move(pattern), !options.directory.empty()});
    }
  }
  core.marks_replica_ids = true;
  core.ownership_wait = options.exclusive.wait;
  core.spread_rights = options.exclusive.spread_rights;
  core.sync_every = options.sync_every;
  core.sends_before_durable = options.replicate_before_sync;
  core.dormant_after = options.dormant_after;
  core.awake_spaces_max = static_cast<std::size_t>(options.awake_spaces_max);
  fit_to_memory(options.memory_max, core);
  if (options.cache_bytes != 0 &&
      (options.memory_max == 0 || options.cache_bytes < core.cache.bytes_max)) {
    core.cache.bytes_max = options.cache_bytes;
  }
  return core;
}

void fit_to_memory(std::size_t memory_max, CoreOptions& core) {
  if (memory_max == 0) return;
  core.memory_max = memory_max;
  const auto bound = [&](std::size_t& bytes, std::size_t part) {
    bytes = std::min(bytes, memory_max / part);
  };
  bound(core.persist_queue_bytes_max, 16);
  bound(core.recent_bytes_max, 64);
  bound(core.waiting_bytes_max, 64);
  bound(core.gated_bytes_max, 64);
  bound(core.checkpoint_log_bytes, 128);
  bound(core.part_bytes, 256);
  bound(core.awake_spaces_max, awake_space_bytes);
  // The program and its buffers take most of the smallest limit.
  constexpr std::size_t reserved_bytes = 40'000'000;
  const std::size_t spare = memory_max - std::min(memory_max, reserved_bytes);
  core.cache.bytes_max = std::max<std::size_t>(cache_bytes_min, spare / 4);
  bound(core.cache.load_bytes_max, 3);
  bound(core.delta_bytes_max, 16);
  core.outgoing_transfers_max = 1;
}

Status open_member_list(Core& core, bool has_store, std::vector<std::string> known_peers, Now now) {
  if (Status opened = core.open_space(members_space, {has_store}, now); !opened) return opened;
  const auto is_written = [&](const std::string& space) {
    return !core.document(space).clock().empty();
  };
  const CoreOptions& options = core.options();
  if (options.overlay || is_written(members_space) ||
      (core.dormant_count() == 0 && std::ranges::none_of(core.awake_spaces(), is_written))) {
    return {};
  }
  known_peers.insert(known_peers.end(), options.members.begin(), options.members.end());
  known_peers.insert(known_peers.end(), options.peers.begin(), options.peers.end());
  return core.recall_members(known_peers, now);
}

void join_cluster(Core& core, const std::string& endpoint, Now now) {
  const auto& overlay = core.options().overlay;
  if (overlay && !overlay->leaf) core.set_endpoint(endpoint, now);
  core.tick(now);
}

}  // namespace rejoin::node
