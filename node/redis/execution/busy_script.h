// What the listener does while a script runs for longer than redis.script_timeout_ms.
#pragma once

#include <atomic>

#include "redis/execution/client.h"

namespace rejoin::node::redis {

struct Instance;

// Such a script gives the event loop a turn now and then. It keeps its space's lock, for which the
// core may be waiting with the node's lock. So nothing in these turns may use the node: sessions
// only answer new requests, mostly with BUSY, and all other work waits for the script's end.
class BusyScript {
 public:
  BusyScript(Instance& instance, const std::atomic<bool>& is_node_stopping)
      : instance_(instance), is_node_stopping_(is_node_stopping) {}

  // The running script calls this, and again within the time that it returns. It fails the job if
  // the script must stop.
  std::chrono::nanoseconds check(const Client& client, const Database& database, Deadline start);

  // ---- For the other sessions ----

  bool is_running() const { return database_ != nullptr; }
  bool is_killed() const { return is_killed_; }
  void kill(const Client& client);  // fails the command unless the client may

  Task<> wait_for_end(Connection& connection);
  // Connection::next_event() for a session that has work in progress: it does not end while a
  // script is running. Returns whether one was busy meanwhile.
  Task<bool> next_event(Connection& connection, Deadline deadline);

 private:
  Instance& instance_;
  const std::atomic<bool>& is_node_stopping_;
  const Database* database_ = nullptr;  // the script's, during a turn
  bool is_killed_ = false;
  Deadline last_turn_at_ = {};
};

}  // namespace rejoin::node::redis
