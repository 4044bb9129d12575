// Commands on the state of a connection.
#include <algorithm>
#include <array>

#include "redis/execution/batch.h"
#include "redis/sessions/versions.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t label_bytes_max = 1024;

void ping(Call& call) {
  if (call.size() > 2) call.fail_arity();
  Reply& reply = call.reply();
  if (call.client().subscription_count() > 0 && !reply.is_resp3()) {
    reply.array(2);
    reply.bulk("pong");
    return reply.bulk(call.size() > 1 ? call[1] : "");
  }
  call.size() > 1 ? reply.bulk(call[1]) : reply.status("PONG");
}

void echo(Call& call) { call.reply().bulk(call[1]); }

void quit(Call& call) {
  call.client().quits = true;
  call.reply().ok();
}

void reset_connection(Call& call) {
  call.batch().instance().reset(call.client());
  call.reply().status("RESET");
}

// The password is a token, and identifies its rule. A user name is ignored.
void auth(Call& call) {
  if (call.size() > 3) fail_syntax();
  call.batch().instance().authenticate(call.client(), call[call.size() - 1]);
  call.reply().ok();
}

void select_database(Call& call) {
  auto& databases = call.batch().instance().databases;
  const std::int64_t number = call.integer(1);
  if (number < 0 || number >= std::ssize(databases)) fail("ERR DB index is out of range");
  call.client().database = &databases[static_cast<std::size_t>(number)];
  call.reply().ok();
}

void set_label(Client& client, const std::string& label, std::string_view value) {
  if (value.size() > label_bytes_max ||
      !std::ranges::all_of(value, [](char c) { return c >= '!' && c <= '~'; })) {
    fail("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  client.labels[label] = value;
}

void hello(Call& call) {
  Client& client = call.client();
  std::int64_t version = client.is_resp3 ? 3 : 2;
  if (call.size() > 1) {
    version = to_integer(call[1], "ERR Protocol version is not an integer or out of range");
  }
  if (version != 2 && version != 3) fail("NOPROTO unsupported protocol version");
  std::optional<std::string_view> token;
  std::optional<std::string_view> name;
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (call.is(i, "auth") && i + 2 < call.size()) {
      token = call[i += 2];
    } else if (call.is(i, "setname") && i + 1 < call.size()) {
      name = call[++i];
    } else {
      fail("ERR Syntax error in HELLO option '" + std::string(call[i].substr(0, 128)) + "'");
    }
  }
  if (token) call.batch().instance().authenticate(client, *token);
  if (!client.is_authenticated) {
    fail("NOAUTH HELLO must be called with the client already authenticated, or with AUTH");
  }
  if (name) set_label(client, "name", *name);
  client.is_resp3 = version == 3;

  Reply reply(client.replies, client.is_resp3);
  reply.map(7);
  for (const char* text : {"server", "redis", "version", compatible_version, "proto"}) {
    reply.bulk(text);
  }
  reply.integer(version);
  reply.bulk("id");
  reply.count(client.id);
  for (const char* text : {"mode", "standalone", "role", "master", "modules"}) reply.bulk(text);
  reply.array(0);
}

// ---- CLIENT ----

// A client can see and unblock the clients that have the same rule, or all if it may operate.
bool may_manage(const Client& client, const Client& other) {
  if (!client.caller || client.caller->rule().may == Permission::operate) return true;
  return other.caller && other.caller->rule().token_hash == client.caller->rule().token_hash;
}

std::string client_line(Client& client) {
  const auto age = std::chrono::floor<std::chrono::seconds>(steady_now() - client.connected_at);
  std::string flags = client.blocked ? "b" : "";
  if (client.subscription_count() > 0) flags += 'P';
  if (client.multi) flags += 'x';
  return "id=" + std::to_string(client.id) + " addr=" + client.address +
         " name=" + client.labels["name"] + " age=" + std::to_string(age.count()) +
         " flags=" + (flags.empty() ? "N" : flags) +
         " db=" + std::to_string(client.database->number) +
         " sub=" + std::to_string(client.channels.size()) +
         " psub=" + std::to_string(client.patterns.size()) +
         " resp=" + (client.is_resp3 ? "3" : "2") + " lib-name=" + client.labels["lib-name"] +
         " lib-ver=" + client.labels["lib-ver"] + '\n';
}

void list_clients(Call& call) {
  if (call.size() > 2 && !(call.is(2, "id") && call.size() > 3)) fail_syntax();
  std::set<std::uint64_t> ids;
  for (std::size_t i = 3; i < call.size(); ++i) {
    ids.insert(static_cast<std::uint64_t>(to_integer(call[i], "ERR Invalid client ID")));
  }
  std::string lines;
  for (const auto& [id, other] : call.batch().instance().clients) {
    if ((ids.empty() || ids.contains(id)) && may_manage(call.client(), *other)) {
      lines += client_line(*other);
    }
  }
  call.reply().verbatim(lines);
}

void unblock_client(Call& call) {
  if (call.size() > 3 && !call.is(3, "timeout") && !call.is(3, "error")) {
    fail("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const auto& clients = call.batch().instance().clients;
  const auto found = clients.find(static_cast<std::uint64_t>(call.integer(2)));
  if (found == clients.end()) return call.reply().integer(0);
  Client& other = *found->second;
  if (!other.blocked || !may_manage(call.client(), other)) return call.reply().integer(0);
  other.blocked->is_interrupted = true;
  other.blocked->ends_with_error = call.is(3, "error");
  other.wake();
  call.reply().integer(1);
}

void set_reply_mode(Call& call) {
  Client& client = call.client();
  if (call.is(2, "skip")) {
    client.replies_to_skip = 2;  // its own reply, and the next
  } else if (call.is(2, "on") || call.is(2, "off")) {
    client.replies_are_off = call.is(2, "off");
    client.replies_to_skip = 0;
  } else {
    fail_syntax();
  }
  call.reply().ok();
}

void client_command(Call& call) {
  Client& client = call.client();
  Reply& reply = call.reply();
  const std::string action = call.lower_case(1);
  const std::size_t size = call.size();
  if (action == "id" && size == 2) return reply.count(client.id);
  if (action == "info" && size == 2) return reply.verbatim(client_line(client));
  if (action == "list") return list_clients(call);
  if (action == "unblock" && (size == 3 || size == 4)) return unblock_client(call);
  if (action == "reply" && size == 3) return set_reply_mode(call);
  if (action == "getname" && size == 2) {
    return client.labels["name"].empty() ? reply.null() : reply.bulk(client.labels["name"]);
  }
  if (action == "setname" && size == 3) {
    set_label(client, "name", call[2]);
  } else if (action == "setinfo" && size == 4 &&
             (call.is(2, "lib-name") || call.is(2, "lib-ver"))) {
    set_label(client, call.lower_case(2), call[3]);
  } else {
    call.fail_subcommand("GETNAME, ID, INFO, LIST, REPLY, SETINFO, SETNAME and UNBLOCK");
  }
  reply.ok();
}

// ---- Transactions and receipts ----

// Writes through this listener break a watch when they happen. Those of other nodes and interfaces
// are found when EXEC compares the state of the key.
void watch_keys(Call& call) {
  Client& client = call.client();
  Database& database = call.batch().database();
  std::set<std::string_view> added;
  for (const std::string_view key : call.from(1)) {
    if (!client.watched.contains({&database, std::string(key)})) added.insert(key);
  }
  call.batch().instance().check_room(client, added);
  std::map<std::string, WatchedKey> states;  // reading can fail, so it precedes any change
  for (const std::string_view key : added) states.emplace(key, watched_state(call, key));
  for (const auto& [key, state] : states) {
    Instance::charge(client, key);
    database.watchers[key].insert(&client);
    client.watched.emplace(std::pair(&database, key), state);
  }
  call.reply().ok();
}

void unwatch_keys(Call& call) {
  Instance::unwatch(call.client());
  call.reply().ok();
}

void request_receipts(Call& call) {
  const bool reports_local = call.is(0, "waitaof");
  const bool needs_local = reports_local && call.integer(1) > 0;
  const std::int64_t peers = call.integer(call.size() - 2);
  const std::int64_t timeout_ms =
      to_integer(call[call.size() - 1], "ERR timeout is not an integer or out of range");
  if (timeout_ms < 0) fail("ERR timeout is negative");
  if ((needs_local || peers > 0) && !call.batch().database().is_durable) {
    fail("ERR cannot wait for durable writes, because the space of this database is ephemeral");
  }
  call.client().receipt_wait = {static_cast<std::size_t>(std::max<std::int64_t>(peers, 0)),
                                std::chrono::milliseconds(timeout_ms), reports_local};
}

}  // namespace

std::span<const Command> connection_commands() {
  constexpr unsigned changes_session = runs_alone | not_in_multi;
  constexpr unsigned at_any_time = runs_alone | before_auth | while_subscribed | controls_multi;
  static constexpr std::array commands = {
      Command{"ping", -1, Access::none, no_keys, ping, while_subscribed},
      Command{"echo", 2, Access::none, no_keys, echo},
      Command{"quit", -1, Access::none, no_keys, quit, at_any_time},
      Command{"reset", 1, Access::none, no_keys, reset_connection, at_any_time},
      Command{"auth", -2, Access::none, no_keys, auth, changes_session | before_auth},
      Command{"hello", -1, Access::none, no_keys, hello, changes_session | before_auth},
      Command{"select", 2, Access::none, no_keys, select_database, changes_session},
      Command{"client", -2, Access::none, no_keys, client_command, runs_alone | not_in_script},
      Command{"multi", 1, Access::none, no_keys, nullptr, controls_multi},
      Command{"exec", 1, Access::none, no_keys, nullptr, controls_multi},
      Command{"discard", 1, Access::none, no_keys, nullptr, controls_multi},
      Command{"watch", -2, Access::read, all_keys, watch_keys, runs_alone | controls_multi},
      Command{"unwatch", 1, Access::none, no_keys, unwatch_keys, runs_alone | not_in_script},
      Command{"wait", 3, Access::read, no_keys, request_receipts, changes_session},
      Command{"waitaof", 4, Access::read, no_keys, request_receipts, changes_session},
  };
  return commands;
}

}  // namespace rejoin::node::redis
