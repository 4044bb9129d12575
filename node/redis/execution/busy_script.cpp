#include "redis/execution/busy_script.h"

#include "redis/execution/batch.h"

namespace rejoin::node::redis {
namespace {

constexpr std::chrono::milliseconds turn_interval{10};

}  // namespace

std::chrono::nanoseconds BusyScript::check(const Client& client, const Database& database,
                                           Deadline start) {
  const std::chrono::milliseconds threshold = instance_.options.redis.script_timeout;
  const bool is_first_turn = last_turn_at_ <= start;
  const Deadline due = is_first_turn ? start + threshold : last_turn_at_ + turn_interval;
  if (const Deadline now = steady_now(); now < due) return due - now;

  const auto overrun = [&] {
    return "ran for more than " + std::to_string(threshold.count()) +
           " ms (redis.script_timeout_ms)";
  };
  if (is_node_stopping_) fail_script_limit(overrun() + " while the node was stopping");
  if (!Instance::has_write_access(client)) {
    fail_script_limit(overrun() + ", which requires a token that may write");
  }
  if (is_first_turn) {
    instance_.log({log_warn, "redis_script_busy",
                   "a script of the Redis client " + client.address + ' ' + overrun() +
                       "; other clients get BUSY until it ends, or SCRIPT KILL stops it",
                   database.name});
  }
  database_ = &database;
  instance_.mailbox.serve_only_connections();
  database_ = nullptr;
  last_turn_at_ = steady_now();
  if (std::exchange(is_killed_, false)) {
    throw WriteError("ERR Script killed by user with SCRIPT KILL; its writes were undone");
  }
  return turn_interval;
}

void BusyScript::kill(const Client& client) {
  instance_.check_access(client, *database_, Access::write);
  is_killed_ = true;
}

Task<> BusyScript::wait_for_end(Connection& connection) {
  while (is_running()) {
    instance_.mailbox.post([waiting = connection.shared_from_this()] { waiting->wake(); });
    co_await connection.next_event(no_deadline);
  }
  co_return {};
}

Task<bool> BusyScript::next_event(Connection& connection, Deadline deadline) {
  const Deadline turn_before = last_turn_at_;
  co_await connection.next_event(deadline);
  if (is_running()) co_await wait_for_end(connection);
  co_return last_turn_at_ != turn_before;
}

}  // namespace rejoin::node::redis
