// What node options must be like, whether they came from a file or from a program.
#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/backup_config.h"
#include "config/config.h"
#include "config/spellings.h"
#include "core/core.h"
#include "rejoin/crdt/value.h"
#include "rejoin/node/counter_path.h"
#include "rejoin/node/text_file.h"
#include "rejoin/transport/discovery.h"
#include "rejoin/transport/zmq_transport.h"
#include "wire/message.h"

namespace rejoin::node {
namespace {

constexpr std::size_t key_characters = 40;
constexpr std::array log_levels = {"trace", "debug", "info", "warn", "error", "off"};

// An option, and what is wrong with it.
struct Flaw {
  std::string option;
  std::string what;
};
using Check = std::optional<Flaw>;

Check check_name(const std::string& option, const std::string& name) {
  if (name.empty()) return Flaw{option, "a name is missing; set " + option + " = \"...\""};
  if (name.size() > transport::name_bytes_max) {
    return Flaw{option, "longer than " + std::to_string(transport::name_bytes_max) + " bytes"};
  }
  if (!is_valid_utf8(name)) return Flaw{option, "not valid UTF-8"};
  if (std::any_of(name.begin(), name.end(),
                  [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; })) {
    return Flaw{option, "contains control characters"};
  }
  return {};
}

Check check_endpoint(const std::string& option, const std::string& endpoint) {
  const auto scheme = endpoint.find("://");
  if (scheme == std::string::npos || scheme == 0 || scheme + 3 == endpoint.size()) {
    return Flaw{option, "\"" + endpoint +
                            "\" is not a valid endpoint; expected one like tcp://10.0.0.7:7000"};
  }
  return {};
}

Check check_keys(const NodeOptions& options) {
  if (options.key_file.empty()) {
    if (options.keys.empty()) return {};
    return Flaw{"keys",
                "[keys] is set, but this node has no key of its own; create one with `rejoin keys "
                "FILE` and set key_file to its path"};
  }
  for (const auto& [name, key] : options.keys) {
    const std::string option = "keys." + name;
    if (auto flaw = check_name(option, name)) return flaw;
    std::vector<std::string> all = {key};
    if (const auto further = options.further_keys.find(name);
        further != options.further_keys.end()) {
      all.insert(all.end(), further->second.begin(), further->second.end());
    }
    if (std::ranges::any_of(all, [](const auto& one) { return one.size() != key_characters; })) {
      return Flaw{option, "expected a public key of 40 characters, as printed by `rejoin keys`"};
    }
  }
  if (options.keys.empty() || options.keys.contains(transport::any_node)) return {};
  for (const auto& [name, endpoint] : options.peers) {
    if (options.keys.contains(name)) continue;
    return Flaw{"peers." + name,
                "its public key is missing from [keys]; add it, or the peer cannot connect"};
  }
  return {};
}

// The generated key of the OS user is known only on this machine.
Check check_link_security(const NodeOptions& options) {
  if (options.plaintext_links && !options.key_file.empty()) {
    return Flaw{"plaintext_links", "conflicts with key_file; set only one of them"};
  }
  if (options.plaintext_links || !options.key_file.empty()) return {};
  std::vector<std::pair<std::string, std::string>> endpoints = {{"listen", options.listen}};
  for (const auto& [name, endpoint] : options.peers) {
    endpoints.emplace_back("peers." + name, endpoint);
  }
  if (options.overlay) {
    for (const std::string& name : options.overlay->discover) {
      endpoints.emplace_back("overlay.discover", name);
    }
  }
  for (const auto& [option, endpoint] : endpoints) {
    if (endpoint.empty() || is_loopback(endpoint)) continue;
    return Flaw{option, "links beyond loopback need a key (" + endpoint +
                            "); create one with `rejoin keys FILE`, copy it to every node, and set "
                            "key_file to its path, or set plaintext_links = true to let in anyone"};
  }
  return {};
}

Check check_members(const NodeOptions& options) {
  if (options.members.empty()) return {};
  std::set<std::string> members;
  for (const std::string& member : options.members) {
    if (auto flaw = check_name("members", member)) return flaw;
    if (!members.insert(member).second) return Flaw{"members", member + " is listed twice"};
  }
  if (!members.contains(options.name)) {
    return Flaw{"members", "must list every member, including this node (" + options.name + ")" +
                               accents_hint(options.name)};
  }
  return {};
}

Check check_discovery(const NodeOptions& options, const OverlayConfig& overlay) {
  const std::string option = "overlay.discover";
  for (const std::string& name : overlay.discover) {
    if (transport::is_discoverable(name)) continue;
    return Flaw{option,
                "\"" + name +
                    "\" is not a valid name; expected a host and port, such as "
                    "peers.example.org:7000, or an SRV name, such as _peer._tcp.example.org"};
  }
  if (overlay.discover_interval.count() < 1) {
    return Flaw{"overlay.discover_interval_ms", "must be at least 1"};
  }
  if (overlay.discover.empty()) return {};
  if (!options.devices.empty() ||
      (!options.keys.empty() && !options.keys.contains(transport::any_node))) {
    return Flaw{option,
                "requires one key for the whole cluster, because the names of the nodes are not "
                "known in advance; omit [keys] and [[devices]], or list the nodes in [peers]"};
  }
  if (!overlay.leaf && options.listen.ends_with(":*")) {
    return Flaw{"listen", "overlay.discover requires a fixed port, such as \"0.0.0.0:7000\""};
  }
  return {};
}

Check check_overlay(const NodeOptions& options) {
  if (!options.overlay) return {};
  const OverlayConfig& overlay = *options.overlay;
  if (!options.members.empty()) {
    return Flaw{"members",
                "cannot be combined with [overlay], which discovers the members; remove this key"};
  }
  if (!overlay.advertise.empty()) {
    if (auto flaw = check_endpoint("overlay.advertise", overlay.advertise)) return flaw;
  } else if (!overlay.leaf && options.listen.empty()) {
    return Flaw{"listen",
                "a node that does not listen must be a leaf; set leaf = true in [overlay]"};
  } else if (!overlay.leaf && overlay.discover.empty() && is_any_address(options.listen)) {
    return Flaw{"listen", "other nodes cannot connect to " + options.listen +
                              "; set advertise in [overlay] to an address that they can reach"};
  }
  if (!overlay.region.empty()) {
    if (auto flaw = check_name("overlay.region", overlay.region)) return flaw;
  }
  if (overlay.leaf && options.peers.empty() && overlay.discover.empty()) {
    return Flaw{"overlay.leaf",
                "a leaf needs at least one peer to connect to; add a [peers] table"};
  }
  if (overlay.leaves_max < 0) return Flaw{"overlay.leaves_max", "must not be negative"};
  if (overlay.neighbours < 1 || overlay.neighbours > 64) {
    return Flaw{"overlay.neighbours", "must be between 1 and 64"};
  }
  return check_discovery(options, overlay);
}

Check check_answers(const std::string& prefix, const std::vector<AnswerRule>& answers) {
  std::set<Path> counters;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const AnswerRule& rule = answers[i];
    const std::string key = answer_key(prefix, i);
    if (Status fits = check_counter_path(rule.counter); !fits) {
      return Flaw{key + "counter", fits.error().message};
    }
    if (!counters.insert(rule.counter).second) {
      return Flaw{key + "counter", rule.counter.to_string() + " is listed twice"};
    }
    if (rule.keep < 0) return Flaw{key + "keep", "must be at least 0"};
  }
  return {};
}

Check check_spaces(const NodeOptions& options) {
  std::set<std::string> names;
  for (std::size_t i = 0; i < options.spaces.size(); ++i) {
    const SpaceConfig& space = options.spaces[i];
    const std::string option = space_key(i) + "name";
    if (auto flaw = check_name(option, space.name)) return flaw;
    if (!names.insert(space.name).second) {
      return Flaw{option, "\"" + space.name + "\" is listed twice"};
    }
    if (space.durable && options.directory.empty()) {
      return Flaw{option, "the durable space \"" + space.name +
                              "\" requires a store; set directory, or durable = false"};
    }
    if (space.history && space.history->is_kept() && !space.durable) {
      return Flaw{space_key(i) + "history", "only a durable space can keep its history"};
    }
    if (auto flaw = check_answers(space_key(i), space.answers)) return flaw;
  }
  return {};
}

Check check_carried(const NodeOptions& options) {
  for (std::size_t i = 0; i < options.carried.size(); ++i) {
    const SpacePattern& carried = options.carried[i];
    const std::string option = carry_key(i) + "spaces";
    if (carried.pattern.empty()) {
      return Flaw{option, "is missing; specify a pattern, such as spaces = \"tenant-*\""};
    }
    if (carried.durable && options.directory.empty()) {
      return Flaw{option, "durable spaces require a store; set directory, or durable = false"};
    }
    if (carried.history.is_kept() && !carried.durable) {
      return Flaw{carry_key(i) + "history", "only a durable space can keep its history"};
    }
    if (auto flaw = check_answers(carry_key(i), carried.answers)) return flaw;
  }
  return {};
}

Check check_devices(const NodeOptions& options) {
  for (std::size_t i = 0; i < options.devices.size(); ++i) {
    const std::string prefix = "devices[" + std::to_string(i) + "].";
    const DeviceRule& rule = options.devices[i];
    if (Status valid = check_device_rule(rule); !valid) {
      return Flaw{prefix + valid.error().where, valid.error().message};
    }
    const auto is_device = [&](const std::string& name) {
      return permissions_of({&rule, 1}, name).has_value();
    };
    const auto peer = std::ranges::find_if(std::views::keys(options.peers), is_device).base();
    if (is_device(options.name) || peer != options.peers.end()) {
      return Flaw{prefix + "names",
                  "must not match this node or one of its [peers], but matches \"" +
                      (is_device(options.name) ? options.name : peer->first) + '"'};
    }
  }
  if (options.devices.empty()) return {};
  const std::string rule = "devices[0].names";
  if (!options.overlay || options.overlay->leaf) {
    return Flaw{rule,
                "only a hub can have [[devices]]; add an [overlay] table without leaf = true"};
  }
  if (options.key_file.empty()) {
    return Flaw{rule,
                "without keys, a device could use any name; create a key with `rejoin keys FILE` "
                "and set key_file to its path"};
  }
  if (options.keys.contains(transport::any_node)) {
    return Flaw{"keys.*", "a shared key would let a device use any name; give each node its own"};
  }
  for (const auto& [name, endpoint] : options.peers) {
    if (options.keys.contains(name)) continue;
    return Flaw{"peers." + name,
                "its public key is missing from [keys]; with [[devices]], each node needs its own"};
  }
  return {};
}

Check check(const NodeOptions& options) {
  if (auto flaw = check_name("name", options.name)) return flaw;
  if (auto flaw = check_name("cluster", options.cluster)) return flaw;
  if (!options.listen.empty()) {
    if (auto flaw = check_endpoint("listen", options.listen)) return flaw;
  }
  for (const auto& [name, endpoint] : options.peers) {
    const std::string option = "peers." + name;
    if (auto flaw = check_name(option, name)) return flaw;
    if (auto flaw = check_endpoint(option, endpoint)) return flaw;
    if (name == options.name) return Flaw{option, "this is the node's own name"};
  }
  if (auto flaw = check_keys(options)) return flaw;
  if (auto flaw = check_members(options)) return flaw;
  if (auto flaw = check_overlay(options)) return flaw;
  if (auto flaw = check_spaces(options)) return flaw;
  if (auto flaw = check_carried(options)) return flaw;
  if (auto flaw = check_devices(options)) return flaw;
  const std::pair<const char*, std::chrono::milliseconds> intervals[] = {
      {"exchange_interval_ms", options.exchange_interval},
      {"peer_timeout_ms", options.peer_timeout},
      {"idle_interval_ms", options.idle_interval},
      {"member_away_after_ms", options.member_away_after},
      {"forget_after_ms", options.forget_after},
      {"clock_ahead_max_ms", options.clock_ahead_max},
      {"clock_doubt_ms", options.clock_doubt},
      {"acknowledge_within_ms", options.acknowledge_within}};
  for (const auto& [option, interval] : intervals) {
    if (interval.count() < 1) return Flaw{option, "must be at least 1"};
  }
  if (options.memory_max != 0 && options.memory_max < memory_max_min) {
    return Flaw{"memory_max", "must be 0 (no limit) or at least " +
                                  std::to_string(memory_max_min / 1'000'000) + " MB"};
  }
  if (options.cache_bytes != 0 && options.cache_bytes < cache_bytes_min) {
    return Flaw{"cache_bytes", "must be 0 (the default size) or at least 1 MB"};
  }
  if (options.dormant_after.count() < 0 || options.dormant_after > std::chrono::hours(24)) {
    return Flaw{"dormant_after_ms", "must be between 0 (never) and one day"};
  }
  if (options.compact_after_removals < 0)
    return Flaw{"compact_after_removals", "must be at least 0"};
  if (options.server_threads < 0 || options.server_threads > 256)
    return Flaw{"server_threads", "must be between 0 (automatic) and 256"};
  if (options.exclusive.wait.count() < 1 || options.exclusive.wait > std::chrono::minutes(1))
    return Flaw{"exclusive.wait_ms", "must be between 1 and 60000"};
  if (options.awake_spaces_max < 1) return Flaw{"awake_spaces_max", "must be at least 1"};
  if (options.sync_every.count() < 0 || options.sync_every > sync_every_max) {
    return Flaw{"sync_every", "must be between 0 (sync immediately) and one hour"};
  }
  const std::uint64_t budget = options.link_bytes_per_second;
  if (budget != 0 && (budget < link_bytes_per_second_min || budget > link_bytes_per_second_max)) {
    return Flaw{"link_bytes_per_second", "must be 0 (no limit) or between " +
                                             std::to_string(link_bytes_per_second_min) + " and " +
                                             std::to_string(link_bytes_per_second_max)};
  }
  if (std::find(log_levels.begin(), log_levels.end(), options.log_level) == log_levels.end()) {
    return Flaw{"log_level",
                "\"" + options.log_level +
                    "\" is not a log level; expected trace, debug, info, warn, error or off"};
  }
  if (options.log_format != "text" && options.log_format != "json") {
    return Flaw{"log_format",
                "\"" + options.log_format + "\" is not a log format; expected text or json"};
  }
  return check_link_security(options);
}

}  // namespace

Status validate(const NodeOptions& options) {
  if (auto flaw = check(options)) {
    return make_error(ErrorCode::invalid_argument, flaw->what, flaw->option);
  }
  if (!options.encryption.key_file.empty() && !options.encryption.key_command.empty()) {
    return make_error(ErrorCode::invalid_argument,
                      "conflicts with encryption.key_file; set only one of them",
                      "encryption.key_command");
  }
  if (auto valid = validate_backup(options); !valid) return valid;
  return validate_servers(options);
}

Status validate_name(const std::string& option, const std::string& name) {
  if (auto flaw = check_name(option, name)) {
    return make_error(ErrorCode::invalid_argument, flaw->what, option);
  }
  return {};
}

std::string space_key(std::size_t index) { return "spaces[" + std::to_string(index) + "]."; }
std::string carry_key(std::size_t index) { return "carry[" + std::to_string(index) + "]."; }
std::string access_key(std::size_t index) { return "access[" + std::to_string(index) + "]."; }
std::string answer_key(const std::string& space, std::size_t index) {
  return space + "answers[" + std::to_string(index) + "].";
}

}  // namespace rejoin::node
