#include "redis/execution/instance.h"

#include "rejoin/crdt/limits.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t registration_overhead_bytes = 200;

std::size_t share_of(std::uint64_t memory_max, std::uint64_t divisor, std::size_t most) {
  return memory_max == 0 ? most : std::min<std::uint64_t>(most, memory_max / divisor);
}

bool is_deleted(const Result<Space>& opened) {
  return !opened && opened.error().code == ErrorCode::not_found;
}

}  // namespace

// Parsed and written, a request of small values takes some fifty times its size.
Limits::Limits(const NodeOptions& options)
    : request{.words_max = share_of(options.memory_max, 2048, 1U << 20),
              .word_bytes_max = share_of(options.memory_max, 256, limits::value_bytes_max),
              .bytes_max = share_of(options.memory_max, 128, 32U << 20)},
      reply_bytes_max(share_of(options.memory_max, 16, 256U << 20)),
      backlog_bytes_max(share_of(options.memory_max, 32, 64U << 20)),
      script_bytes_max(share_of(options.memory_max, 16, options.redis.script_memory_max)),
      cached_script_bytes_max(share_of(options.memory_max, 64, 32U << 20)) {}

Instance::Instance(NodeHandle handle, const NodeOptions& node_options, AccessTokens& access_tokens,
                   FillCheck fill_check, const std::atomic<bool>& is_node_stopping)
    : node(std::move(handle)),
      options(node_options),
      tokens(access_tokens),
      fill_state(std::move(fill_check)),
      limits(options),
      channels(*this),
      executor(*this),
      script_cache(limits.cached_script_bytes_max),
      busy_script(*this, is_node_stopping) {}

Status Instance::open() {
  const auto open_space = [&](const std::string& name, bool durable) {
    Result<Space> space = node.space(name);  // the config or a [[carry]] pattern may have opened it
    if (!space) space = node.open_space(name, {.durable = durable});
    if (is_deleted(space)) {
      log({log_warn, "space_deleted",
           "the space " + name + " was deleted; replace it in redis.databases", name});
    }
    return space;
  };
  for (const std::string& name : options.redis.databases) {
    Result<Space> space = open_space(name, options.redis.durable);
    if (!space && !is_deleted(space)) return space.error();
    const bool is_durable = !space || space->status().durable;
    databases.push_back({databases.size(), name, std::move(space), is_durable});
  }
  Result<Space> messages = open_space(databases.front().name + ".channels", false);
  if (!messages) return is_deleted(messages) ? Status() : Status(messages.error());
  channels.relay_through(*std::move(messages));
  return {};
}

void Instance::authenticate(Client& client, std::string_view token) {
  const std::uint64_t version = tokens.version();
  auto caller = tokens.caller_of(token);
  if (!caller) {
    const bool has_expired = caller.error().code == ErrorCode::expired;
    tokens.refused(has_expired ? AccessRefusal::expired_token : AccessRefusal::unknown_token,
                   "the Redis client " + client.address, caller.error().message);
    fail("WRONGPASS invalid username-password pair or user is disabled: " + caller.error().message);
  }
  client.is_authenticated = true;
  client.token = token;
  client.caller = *std::move(caller);
  client.rules_version = version;
}

bool Instance::is_still_authenticated(Client& client) const {
  if (!client.caller) return client.is_authenticated;
  const std::uint64_t version = tokens.version();
  const auto& expires = client.caller->rule().expires;
  if (version == client.rules_version && !(expires && *expires <= AccessTokens::now())) {
    return client.is_authenticated;
  }
  auto caller = tokens.caller_of(client.token);
  client.rules_version = version;
  client.is_authenticated = caller.ok();
  if (caller) client.caller = *std::move(caller);
  return client.is_authenticated;
}

bool Instance::has_write_access(const Client& client) {
  return !client.caller || client.caller->rule().may >= Permission::write;
}

bool Instance::may_still(Client& client, const Database& database, Access access) const {
  if (!is_still_authenticated(client)) return false;
  return !client.caller || (client.caller->reaches_space(database.name) &&
                            (access != Access::write || has_write_access(client)));
}

void Instance::check_access(const Client& client, const Database& database, Access access) const {
  if (!client.caller || access == Access::none) return;
  if (!client.caller->reaches_space(database.name)) {
    deny(client, "the space \"" + database.name + "\" is outside the token's rule");
  }
  if (access == Access::write && !has_write_access(client)) {
    deny(client, "this command requires a rule with may = \"write\"");
  }
}

void Instance::deny(const Client& client, const std::string& why) const {
  tokens.refused(AccessRefusal::rule, client.caller->rule().name, why);
  fail("NOPERM " + why);
}

void Instance::check_room(const Client& client, const std::set<std::string_view>& names) const {
  std::size_t bytes = client.registered_bytes;
  for (const std::string_view name : names) bytes += name.size() + registration_overhead_bytes;
  if (bytes > limits.request.bytes_max) {
    fail("ERR this connection has too many subscriptions and watched keys");
  }
}

void Instance::charge(Client& client, std::string_view name) {
  client.registered_bytes += name.size() + registration_overhead_bytes;
}

void Instance::refund(Client& client, std::string_view name) {
  client.registered_bytes -= name.size() + registration_overhead_bytes;
}

void Instance::unwatch(Client& client) {
  for (const auto& [place, state] : std::exchange(client.watched, {})) {
    const auto& [database, key] = place;
    std::set<Client*>& watchers = database->watchers[key];
    watchers.erase(&client);
    if (watchers.empty()) database->watchers.erase(key);
    refund(client, key);
  }
  client.is_watch_broken = false;
}

void Instance::reset(Client& client) {
  unwatch(client);
  channels.unsubscribe_all(client);
  client.multi.reset();
  client.labels.erase("name");
  client.is_resp3 = client.replies_are_off = false;
  client.replies_to_skip = 0;
  client.database = &databases.front();
  client.is_authenticated = !options.redis.require_token;
  client.caller.reset();
  client.token.clear();
}

}  // namespace rejoin::node::redis
