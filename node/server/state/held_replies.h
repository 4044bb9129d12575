// The replies of one connection that wait for an fsync. The connection runs the pipelined requests
// behind them in the meantime, so that their writes share it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "rejoin/api/space.h"
#include "server/io/connection.h"
#include "server/requests/reply.h"

namespace rejoin::node {

// The writes that must be on this node's disk before a request has succeeded.
struct UnsyncedWrites {
  Space space;
  Clock writes;
  Deadline deadline;
};

// Only the coroutine that serves the connection may call it. That must call release() before it
// waits for the client, or for anything else that can take long.
class HeldReplies {
 public:
  using Send = std::function<Task<>(Reply)>;  // appends the reply to the connection's output

  explicit HeldReplies(Connection& connection) : connection_(connection) {}

  bool empty() const { return groups_.empty(); }
  // Passes the reply to `send` on release, with an error if the writes did not become durable.
  void hold(UnsyncedWrites unsynced, Reply reply, Send send);
  // The buffer for any other response, which keeps it behind the held ones.
  std::string& output();

  // Waits for the disk, and moves all replies to the connection's output.
  Task<> release() { return empty() ? Task<>(std::monostate()) : release_groups(groups_.size()); }
  // The same except for the latest writes, whose fsync can then overlap with further requests.
  Task<> release_earlier();

 private:
  struct Entry {  // NOLINT(bugprone-exception-escape): as for Reply
    Reply reply;
    Send send;
    std::string following = {};
  };
  // Consecutive writes to one space, with nearly the same deadline. They share one wait.
  struct Group {
    UnsyncedWrites unsynced;
    std::vector<Entry> entries = {};
    bool is_open = true;
  };
  Task<> release_groups(std::size_t count);

  Connection& connection_;
  std::vector<Group> groups_;
};

}  // namespace rejoin::node
