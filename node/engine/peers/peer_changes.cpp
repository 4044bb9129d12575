#include "engine/peers/peer_changes.h"

#include <algorithm>
#include <utility>

#include "config/config.h"
#include "config/spellings.h"
#include "config/startup.h"
#include "engine/fleet/device_keys.h"
#include "engine/monitoring/log.h"
#include "engine/node_stopped.h"

namespace rejoin::node {
namespace {

// What differs and takes effect at the next start only, by the names of the configuration.
std::string needs_restart(const NodeOptions& now, const NodeOptions& wanted) {
  const std::pair<const char*, bool> same[] = {
      {"name", now.name == wanted.name},
      {"cluster", now.cluster == wanted.cluster},
      {"listen", now.listen == wanted.listen},
      {"directory", now.directory == wanted.directory},
      {"admin_socket", now.admin_socket_path() == wanted.admin_socket_path()},
      {"key_file", now.key_file.empty() == wanted.key_file.empty()},
      {"plaintext_links", now.plaintext_links == wanted.plaintext_links},
      {"members", now.members == wanted.members},
      {"overlay", now.overlay == wanted.overlay},
      {"spaces", now.spaces == wanted.spaces},
      {"devices", now.devices.empty() == wanted.devices.empty()},
      {"attachments", now.attachments == wanted.attachments},
      {"exchange_interval_ms", now.exchange_interval == wanted.exchange_interval},
      {"peer_timeout_ms", now.peer_timeout == wanted.peer_timeout},
      {"idle_interval_ms", now.idle_interval == wanted.idle_interval},
      {"memory_max", now.memory_max == wanted.memory_max},
      {"cache_bytes", now.cache_bytes == wanted.cache_bytes},
      {"dormant_after_ms", now.dormant_after == wanted.dormant_after},
      {"awake_spaces_max", now.awake_spaces_max == wanted.awake_spaces_max},
      {"sync_every", now.sync_every == wanted.sync_every},
      {"replicate_before_sync", now.replicate_before_sync == wanted.replicate_before_sync},
      {"server_threads", now.server_threads == wanted.server_threads},
      {"metered", now.metered == wanted.metered && now.metered_peers == wanted.metered_peers},
      {"member_away_after_ms", now.member_away_after == wanted.member_away_after},
      {"forget_after_ms", now.forget_after == wanted.forget_after},
      {"compact_after_removals", now.compact_after_removals == wanted.compact_after_removals},
      {"clock_ahead_max_ms", now.clock_ahead_max == wanted.clock_ahead_max},
      {"clock_doubt_ms", now.clock_doubt == wanted.clock_doubt},
      {"link_bytes_per_second", now.link_bytes_per_second == wanted.link_bytes_per_second},
      {"acknowledge_within_ms", now.acknowledge_within == wanted.acknowledge_within},
      {"shutdown_delay_ms", now.shutdown_delay == wanted.shutdown_delay},
      {"shutdown_timeout_ms", now.shutdown_timeout == wanted.shutdown_timeout},
      {"http", now.http == wanted.http},
      {"encryption", now.encryption.has_key() == wanted.encryption.has_key()},
      {"wss", now.wss == wanted.wss},
      {"exclusive", now.exclusive == wanted.exclusive},
      {"redis", now.redis == wanted.redis},
      {"metrics", now.metrics_listen == wanted.metrics_listen},
      {"log_format", now.log_format == wanted.log_format}};
  std::string names;
  for (const auto& [name, is_same] : same) {
    if (!is_same) names += (names.empty() ? "" : ", ") + std::string(name);
  }
  return names;
}

}  // namespace

PeerChanges::PeerChanges(NodeOptions& options, SharedCore& core, Contacts& contacts,
                         NetworkThread& network, LogQueue& log)
    : options_(options), core_(core), contacts_(contacts), network_(network), log_(log) {}

Status PeerChanges::connect(const std::string& peer, const std::string& address) {
  const std::string endpoint = canonical_endpoint(address);
  NodeOptions wanted;  // judged by the rules of the configuration
  wanted.name = options_.name;
  wanted.peers[peer] = endpoint;
  return network_.ask([&](transport::ZmqTransport& transport) -> Status {
    wanted.key_file = options_.key_file;  // a reload changes it on this thread
    wanted.plaintext_links = options_.plaintext_links;
    REJOIN_TRY(validate(wanted));
    if (auto dialled = transport.dial(peer, endpoint); !dialled) return dialled;
    const auto core = core_.move();
    core->add_peer(peer, time_now());
    core.publish(false);
    return {};
  });
}

Status PeerChanges::remove_member(const std::string& member, const std::string& author) {
  return network_.ask([&](transport::ZmqTransport& transport) -> Status {
    const auto core = core_.move();
    if (core.is_closing()) return node_stopped();
    if (!options_.overlay && options_.peers.contains(member)) {
      return make_error(ErrorCode::invalid_argument,
                        "it is listed in this node's [peers]; remove it there and reload", member);
    }
    Status removed = core->remove_member(member, author, time_now());
    if (removed) core.publish(true);
    if (options_.overlay || (!removed && removed.error().code != ErrorCode::not_found))
      return removed;
    // One that connect() named may never have answered.
    if (!removed && std::ranges::count(core->neighbours(), member) == 0) {
      return make_error(ErrorCode::invalid_argument,
                        "it is neither a member nor a peer of this node", member);
    }
    contacts_.known().forget(member);
    transport.hang_up(member);
    core->remove_peer(member);
    return {};
  });
}

Status PeerChanges::reload(const Result<NodeOptions>& options, const TakeUp& servers) {
  const std::lock_guard only_one(reload_mutex_);
  Status outcome = options ? take_up(*options, servers) : Status(options.error());
  if (!outcome) {
    log_.write(
        {log_error, "config_refused",
         "reload failed; keeping the previous configuration: " + outcome.error().to_string()});
  }
  return outcome;
}

Status PeerChanges::take_up(NodeOptions wanted, const TakeUp& servers) {
  canonicalize(wanted);
  if (auto valid = validate(wanted); !valid) return valid;
  // The rules that are in force decide which keys are safe.
  NodeOptions in_force = wanted;
  if (wanted.devices.empty() != options_.devices.empty())
    in_force.devices = core_.read()->options().devices;
  if (auto valid = validate(in_force); !valid) return valid;
  REJOIN_TRY(core_.read()->check_rules(in_force.devices));
  const auto keys = keys_of(in_force);
  if (!keys) return keys.error();
  if (auto taken = servers(wanted); !taken) return taken;
  const std::string later = needs_restart(options_, wanted);
  Status taken = network_.ask([&](transport::ZmqTransport& transport) -> Status {
    const bool had_keys = !options_.key_file.empty(), will_have = !wanted.key_file.empty();
    // Rules come first, or a new key in [keys] would briefly make its device a member.
    const CoreOptions former = core_.read()->options();
    in_force.directory = options_.directory;
    REJOIN_TRY(set_rules(core_options(in_force)));
    if (had_keys && will_have) {
      if (auto set = take_up_keys(*keys, wanted); !set) {
        (void)set_rules(former);
        return set;
      }
    }
    REJOIN_TRY(network_.update_keys());
    log_.set_level(wanted.log_level);  // first, or a new peer may be up unreported
    take_up_peers(transport, wanted);
    return {};
  });
  if (!taken) return taken;
  for (const std::string& warning : wanted.warnings) {
    log_.write({log_warn, "config_adjusted", warning});
  }
  log_.write({log_info, "config_read",
              "reloaded peers, keys, rules, access and log_level from the configuration" +
                  (later.empty() ? "" : "; these changes require a restart: " + later)});
  return {};
}

Status PeerChanges::set_rules(const CoreOptions& rules) {
  const auto core = core_.move();
  Status set = core->set_rules(rules.devices, rules.carried, time_now());
  core.publish(false);
  return set;
}

Status PeerChanges::take_up_keys(const transport::ZmqOptions& keys, const NodeOptions& wanted) {
  REJOIN_TRY(network_.set_keys(keys));
  PublicKeys listed = public_keys_of(wanted);
  const auto core = core_.move();
  options_.key_file = wanted.key_file;
  options_.keys = wanted.keys;
  options_.further_keys = wanted.further_keys;
  core->set_public_keys(std::move(listed), time_now());
  core.publish(false);
  return {};
}

void PeerChanges::take_up_peers(transport::ZmqTransport& transport, const NodeOptions& wanted) {
  for (const auto& [peer, endpoint] : options_.peers) {
    if (wanted.peers.contains(peer)) continue;
    if (!options_.overlay) transport.hang_up(peer);
    const auto core = core_.move();
    core->remove_peer(peer);
    if (!options_.overlay) contacts_.known().forget(peer);
  }
  for (const auto& [peer, endpoint] : wanted.peers) {
    const auto known = options_.peers.find(peer);
    if (known != options_.peers.end() && known->second == endpoint) continue;
    network_.dial({peer, endpoint});
    const auto core = core_.move();
    core->add_peer(peer, time_now());
    core.publish(false);
  }
  const auto core = core_.move();
  options_.peers = wanted.peers;
}

}  // namespace rejoin::node
