// Commands on the listener as a whole: INFO, CONFIG, COMMAND and TIME.
#include <algorithm>
#include <array>

#include "redis/execution/batch.h"
#include "redis/protocol/glob.h"
#include "redis/sessions/versions.h"

namespace rejoin::node::redis {
namespace {

using Parameters = std::map<std::string, std::string>;

void server_time(Call& call) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const std::int64_t micros = std::chrono::floor<std::chrono::microseconds>(now).count();
  call.reply().array(2);
  call.reply().bulk(std::to_string(micros / 1'000'000));
  call.reply().bulk(std::to_string(micros % 1'000'000));
}

// It has only fields that mean here what they mean in Redis.
void server_info(Call& call) {
  const Instance& instance = call.batch().instance();
  std::set<std::string> wanted;
  for (std::size_t i = 1; i < call.size(); ++i) wanted.insert(call.lower_case(i));
  const bool wants_all = wanted.empty() || wanted.contains("all") || wanted.contains("default") ||
                         wanted.contains("everything");
  std::string text;
  const auto section = [&](std::string name, const Parameters& fields) {
    const std::string heading = (text.empty() ? "# " : "\r\n# ") + name + "\r\n";
    name[0] = to_lower(name[0]);
    if (!wants_all && !wanted.contains(name)) return;
    text += heading;
    for (const auto& [field, value] : fields) text.append(field).append(":" + value).append("\r\n");
  };
  const auto is_blocked = [](const auto& entry) { return entry.second->blocked.has_value(); };
  const auto uptime = std::chrono::floor<std::chrono::seconds>(steady_now() - instance.started_at);
  const auto topics = [&](Topic topic) {
    return std::to_string(instance.channels.subscribers(topic).size());
  };
  section("Server", {{"redis_version", compatible_version},
                     {"redis_mode", "standalone"},
                     {"rejoin_version", REJOIN_VERSION},
                     {"rejoin_node", instance.options.name},
                     {"tcp_port", instance.address.substr(instance.address.rfind(':') + 1)},
                     {"uptime_in_seconds", std::to_string(uptime.count())}});
  section("Clients", {{"connected_clients", std::to_string(instance.clients.size())},
                      {"blocked_clients",
                       std::to_string(std::ranges::count_if(instance.clients, is_blocked))}});
  section("Memory", {{"maxmemory", std::to_string(instance.options.memory_max)},
                     {"maxmemory_policy", "noeviction"},
                     {"number_of_cached_scripts", std::to_string(instance.script_cache.size())}});
  section("Persistence", {{"loading", call.client().is_loading ? "1" : "0"}});
  section("Stats", {{"total_connections_received", std::to_string(instance.connections_received)},
                    {"total_commands_processed", std::to_string(instance.commands_processed)},
                    {"pubsub_channels", topics(Topic::channel)},
                    {"pubsub_patterns", topics(Topic::pattern)}});
  section("Replication", {{"role", "master"}});
  section("Cluster", {{"cluster_enabled", "0"}});
  call.reply().verbatim(text);
}

// ---- CONFIG ----

constexpr const char* notifications_parameter = "notify-keyspace-events";

// These choose among Redis's encodings in memory, and change no reply. They can be set, so that
// setup scripts work, and have no effect.
Parameters tuning_parameters(const Instance& instance) {
  Parameters parameters = instance.tuning;
  parameters.insert({{"hash-max-listpack-entries", "128"},
                     {"hash-max-listpack-value", "64"},
                     {"list-max-listpack-size", "-2"},
                     {"list-compress-depth", "0"},
                     {"set-max-intset-entries", "512"},
                     {"zset-max-listpack-entries", "128"},
                     {"zset-max-listpack-value", "64"},
                     {"stream-node-max-entries", "100"},
                     {"stream-node-max-bytes", "4096"}});
  return parameters;
}

// These describe the node, and can be set only to the values that they have.
Parameters fixed_parameters(const Call& call) {
  const Instance& instance = call.batch().instance();
  return {{"appendonly", call.batch().database().is_durable ? "yes" : "no"},
          {"appendfsync", "always"},
          {"save", ""},
          {"databases", std::to_string(instance.databases.size())},
          {"maxclients", std::to_string(instance.options.redis.connections_max)},
          {"maxmemory", std::to_string(instance.options.memory_max)},
          {"maxmemory-policy", "noeviction"},
          {"proto-max-bulk-len", std::to_string(instance.limits.request.word_bytes_max)},
          {"timeout", "0"}};
}

std::string without_alias(std::string name) {
  constexpr std::string_view older = "ziplist";
  const std::size_t at = name.find(older);
  return at == std::string::npos ? name : name.replace(at, older.size(), "listpack");
}

[[noreturn]] void fail_parameter(const std::string& name, const std::string& why) {
  fail("ERR CONFIG SET failed (possibly related to argument '" + name.substr(0, 128) + "') - " +
       why);
}

// In the order in which Redis reports them.
std::string notification_flags(std::string_view given) {
  const auto has = [&](char flag) { return given.find(flag) != std::string_view::npos; };
  if (has('x') || has('m')) {
    fail_parameter(notifications_parameter, "Rejoin sends no events for expired or missed keys");
  }
  if (given.find_first_not_of("Ag$lshzetdnKE") != std::string_view::npos) {
    fail_parameter(notifications_parameter, "Invalid event class character. Use 'Ag$lshzetdnKE'.");
  }
  std::string flags;
  std::ranges::copy_if(std::string_view(has('A') ? "AnKE" : "g$lshzetdnKE"),
                       std::back_inserter(flags), has);
  return flags;
}

void config_get(Call& call) {
  const Instance& instance = call.batch().instance();
  Parameters all = fixed_parameters(call);
  all.merge(tuning_parameters(instance));
  all[notifications_parameter] = instance.notification_flags;
  Parameters found;
  for (std::size_t i = 2; i < call.size(); ++i) {
    const std::string pattern = call.lower_case(i);
    if (const auto exact = all.find(without_alias(pattern)); exact != all.end()) {
      found[pattern] = exact->second;
    }
    for (const auto& parameter : all) {
      if (matches_glob(pattern, parameter.first)) found.insert(parameter);
    }
  }
  call.reply().map(found.size());
  for (const auto& [name, value] : found) {
    call.reply().bulk(name);
    call.reply().bulk(value);
  }
}

void config_set(Call& call) {
  Instance& instance = call.batch().instance();
  if (const auto& caller = call.client().caller;
      caller && caller->rule().may < Permission::operate) {
    instance.deny(call.client(), "CONFIG SET requires a rule with may = \"operate\"");
  }
  const Parameters fixed = fixed_parameters(call);
  Parameters tuning = tuning_parameters(instance);
  std::string flags = instance.notification_flags;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    const std::string name = without_alias(call.lower_case(i));
    const std::string_view value = call[i + 1];
    if (name == notifications_parameter) {
      flags = notification_flags(value);
    } else if (tuning.contains(name)) {
      if (!parse_integer(value))
        fail_parameter(name, "argument couldn't be parsed into an integer");
      tuning[name] = value;
    } else if (!fixed.contains(name) || fixed.at(name) != value) {
      fail_parameter(name, "a Rejoin node is configured by its configuration file");
    }
  }
  instance.tuning = std::move(tuning);
  instance.notification_flags = std::move(flags);
  call.reply().ok();
}

void config_command(Call& call) {
  if (call.is(1, "get") && call.size() > 2) return config_get(call);
  if (call.is(1, "set") && call.size() > 2 && call.size() % 2 == 0) return config_set(call);
  call.fail_subcommand("GET and SET");
}

// ---- COMMAND and FUNCTION ----

void describe_command(Reply& reply, const Command* command) {
  if (command == nullptr) return reply.null();
  constexpr std::size_t unused_fields = 4;  // ACL categories, tips, key specs and subcommands
  reply.array(6 + unused_fields);
  reply.bulk(command->name);
  reply.integer(command->arity);
  const bool has_flag = command->access != Access::none && (command->flags & may_write) == 0;
  reply.set(has_flag ? 1 : 0);
  if (has_flag) reply.status(command->access == Access::write ? "write" : "readonly");
  reply.integer(command->keys.first);
  reply.integer(command->keys.last);
  reply.integer(command->keys.first == 0 ? 0 : command->keys.step);
  for (std::size_t i = 0; i < unused_fields; ++i) reply.array(0);
}

void command_command(Call& call) {
  Reply& reply = call.reply();
  const std::span<const Command* const> all = all_commands();
  if (call.size() == 1 || (call.is(1, "info") && call.size() == 2)) {
    reply.array(all.size());
    for (const Command* command : all) describe_command(reply, command);
  } else if (call.is(1, "info")) {
    reply.array(call.size() - 2);
    for (const std::string_view name : call.from(2)) {
      describe_command(reply, find_command(name));
      reply.check_room(0);
    }
  } else if (call.is(1, "count") && call.size() == 2) {
    reply.count(all.size());
  } else if (call.is(1, "list") && call.size() == 2) {
    reply.array(all.size());
    for (const Command* command : all) reply.bulk(command->name);
  } else {
    call.fail_subcommand("COUNT, INFO and LIST");
  }
}

// There are never any functions, so these two subcommands have nothing to do.
void function_command(Call& call) {
  if (call.is(1, "flush")) return call.reply().ok();
  if (call.is(1, "list")) return call.reply().array(0);
  fail("ERR 'FUNCTION' is not supported: Rejoin has no functions; use EVAL");
}

}  // namespace

std::span<const Command> server_commands() {
  static constexpr std::array commands = {
      Command{"time", 1, Access::none, no_keys, server_time},
      Command{"info", -1, Access::none, no_keys, server_info},
      Command{"config", -2, Access::none, no_keys, config_command, runs_alone | not_in_script},
      Command{"command", -1, Access::none, no_keys, command_command},
      Command{"function", -2, Access::none, no_keys, function_command, not_in_script},
  };
  return commands;
}

}  // namespace rejoin::node::redis
