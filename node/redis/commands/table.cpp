#include "redis/commands/table.h"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <vector>

#include "redis/collections/commands.h"
#include "redis/commands/call.h"

namespace rejoin::node::redis {
namespace {

struct Unsupported {
  std::string_view names;  // between spaces
  const char* reason;
};

constexpr std::array unsupported_commands = {
#ifndef REJOIN_REDIS_SCRIPTS
    Unsupported{" eval evalsha eval_ro evalsha_ro script ",
                "this node was built without Lua 5.1 (REJOIN_REDIS_SCRIPTS)"},
#endif
    Unsupported{" fcall fcall_ro ", "Rejoin has no functions; use EVAL"},
    Unsupported{" module ", "Rejoin has no modules"},
    Unsupported{" xgroup xreadgroup xack xclaim xautoclaim xpending ",
                "consumer groups need coordination between nodes; use XREAD"},
    Unsupported{" cluster asking readonly readwrite ssubscribe sunsubscribe spublish sentinel ",
                "every node has all keys; connect without cluster mode or Sentinel"},
    Unsupported{" replicaof slaveof sync psync replconf failover ",
                "every node accepts writes, and replicates to the peers in its configuration"},
    Unsupported{" save bgsave bgrewriteaof lastsave ",
                "every write is saved before its reply; for a snapshot, use `rejoin backup`"},
    Unsupported{" dump restore migrate ",
                "Rejoin does not use the RDB format; to copy keys, use `rejoin import-redis`"},
    Unsupported{" move swapdb ", "each database is a space, and a transaction changes only one"},
    Unsupported{" acl ", "manage tokens with `rejoin access`"},
    Unsupported{" debug monitor slowlog latency shutdown ",
                "operate the node with the `rejoin` command"},
};

}  // namespace

std::span<const Command* const> all_commands() {
  static const std::vector<const Command*> commands = [] {
    std::vector<const Command*> all;
    for (const std::span<const Command> group : {
             string_commands(),
             bit_commands(),
             hash_commands(),
             list_commands(),
             set_commands(),
             sorted_set_commands(),
             sorted_set_range_commands(),
             sorted_set_algebra_commands(),
             stream_commands(),
             key_commands(),
             expiry_commands(),
             keyspace_commands(),
             connection_commands(),
             server_commands(),
             channel_commands(),
#ifdef REJOIN_REDIS_SCRIPTS
             script_commands(),
#endif
         }) {
      for (const Command& command : group) all.push_back(&command);
    }
    return all;
  }();
  return commands;
}

const Command* find_command(std::string_view name) {
  static const auto by_name = [] {
    std::unordered_map<std::string_view, const Command*> commands;
    for (const Command* command : all_commands()) commands.emplace(command->name, command);
    return commands;
  }();
  std::array<char, 32> lower{};
  if (name.size() > lower.size()) return nullptr;
  std::ranges::transform(name, lower.begin(), to_lower);
  const auto found = by_name.find({lower.data(), name.size()});
  return found == by_name.end() ? nullptr : found->second;
}

std::string refusal_of(std::span<const std::string_view> words) {
  constexpr std::size_t shown_max = 128;
  const std::string name(words.front().substr(0, shown_max));
  const std::string spaced = ' ' + Arguments(words).lower_case(0) + ' ';
  for (const Unsupported& group : unsupported_commands) {
    if (group.names.find(spaced) == std::string_view::npos) continue;
    return "ERR '" + name + "' is not supported: " + group.reason;
  }
  std::string arguments;
  for (const std::string_view word : words.subspan(1)) {
    if (arguments.size() >= shown_max) break;
    arguments += "'" + std::string(word.substr(0, shown_max - arguments.size())) + "' ";
  }
  return "ERR unknown command '" + name + "', with args beginning with: " + arguments;
}

}  // namespace rejoin::node::redis
