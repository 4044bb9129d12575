// The commands of one database that wait for the ownership of its space.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "redis/execution/client.h"
#include "rejoin/node/space.h"

namespace rejoin::node::redis {

// Ends a command before it has had any effect. It runs again when the owner has answered.
struct NotOwner {};

// They share one request, and run in the turn of the event loop that follows its answer.
struct OwnerQueue {
  std::vector<ClientPtr> clients;
  std::vector<std::string> keys;  // that have an element for a blocked client
  std::optional<Subscription> request;
  std::optional<Status> answer;  // from its arrival to the end of that turn
  std::size_t local_increments = 0;

  bool is_refused() const { return answer && !answer->ok(); }
};

}  // namespace rejoin::node::redis
