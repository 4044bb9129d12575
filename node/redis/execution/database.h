// A space as a Redis database, with the clients that wait for its keys.
#pragma once

#include <deque>
#include <map>

#include "host/paging.h"
#include "redis/commands/key_cursors.h"
#include "redis/execution/client.h"
#include "redis/execution/owner_queue.h"
#include "rejoin/node/space.h"

namespace rejoin::node::redis {

struct KeyWaiters {
  std::vector<ClientPtr> clients;     // in the order in which they blocked
  std::optional<Subscription> watch;  // for writes of other nodes and interfaces
};

struct Database {
  std::size_t number;
  std::string name;
  Result<Space> space;  // an error if it was deleted before the node started
  bool is_durable;
  Exclusivity rule = space ? space->exclusivity() : Exclusivity::local;
  OwnerQueue owner_queue = {};

  bool has_evicted = false;  // as it was a moment ago
  Deadline eviction_checked_at = {};
  KeyCursors cursors = {};
  std::map<std::string, std::set<Client*>, std::less<>> watchers = {};
  std::map<std::string, KeyWaiters, std::less<>> waiters = {};
  std::deque<std::string> ready_keys = {};  // that have waiters, and have changed

  // The commits of this turn of the event loop, and the clients whose replies wait for them.
  Clock unflushed = {};
  std::vector<ClientPtr> writers = {};
};

}  // namespace rejoin::node::redis
