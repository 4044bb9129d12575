// What all connections of a listener share.
#pragma once

#include <deque>
#include <map>
#include <random>
#include <set>

#include "base/fill_state.h"
#include "base/log_entry.h"
#include "redis/channels/channels.h"
#include "redis/execution/busy_script.h"
#include "redis/execution/database.h"
#include "redis/execution/executor.h"
#include "redis/execution/mailbox.h"
#include "redis/execution/script_cache.h"
#include "redis/protocol/request_parser.h"
#include "rejoin/api/options.h"
#include "rejoin/node/node_handle.h"
#include "server/access/tokens.h"

namespace rejoin::node::redis {

class Interpreter;

// Lower on a node with a memory limit.
struct Limits {
  explicit Limits(const NodeOptions& options);

  RequestLimits request;          // also of all commands of a MULTI together
  std::size_t reply_bytes_max;    // of one reply
  std::size_t backlog_bytes_max;  // of output that a client has not read
  std::size_t script_bytes_max;   // of the memory of a running script
  std::size_t cached_script_bytes_max;
};

// Only the event loop's thread uses it, except for `mailbox`.
struct Instance {
  Instance(NodeHandle handle, const NodeOptions& node_options, AccessTokens& access_tokens,
           FillCheck fill_check, const std::atomic<bool>& is_node_stopping);
  Status open();  // the spaces

  static bool has_write_access(const Client& client);

  // These fail the command.
  void authenticate(Client& client, std::string_view token);
  void check_access(const Client& client, const Database& database, Access access) const;
  [[noreturn]] void deny(const Client& client, const std::string& why) const;
  // Applies a change of the client's rule, or the expiry of its token.
  bool is_still_authenticated(Client& client) const;
  bool may_still(Client& client, const Database& database, Access access) const;  // likewise

  // Fails the command unless the client may register all of these channels, patterns or keys.
  void check_room(const Client& client, const std::set<std::string_view>& names) const;
  static void charge(Client& client, std::string_view name);
  static void refund(Client& client, std::string_view name);
  static void unwatch(Client& client);
  void reset(Client& client);  // to the state of a new connection

  NodeHandle node;
  const NodeOptions& options;
  AccessTokens& tokens;
  const FillCheck fill_state;
  const Limits limits;
  Mailbox mailbox;
  std::deque<Database> databases;
  Channels channels;
  Executor executor;
  std::function<void(LogEntry)> log;

  ScriptCache script_cache;
  BusyScript busy_script;
  std::shared_ptr<Interpreter> interpreter;  // created by the first script
  Deadline slow_scripts_resume_at = {};

  std::map<std::uint64_t, Client*> clients;  // by ID
  std::string address;
  bool is_draining = false;
  std::string notification_flags;                  // notify-keyspace-events
  std::map<std::string, std::string> tuning = {};  // parameters that CONFIG SET merely remembers
  std::mt19937_64 random{std::random_device()()};
  Deadline started_at = steady_now();
  std::uint64_t connections_received = 0;
  std::uint64_t commands_processed = 0;
};

}  // namespace rejoin::node::redis
