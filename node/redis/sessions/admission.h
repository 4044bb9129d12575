// Turns a request into jobs, or into an error reply. It also queues the commands of a MULTI.
#pragma once

#include "redis/execution/instance.h"

namespace rejoin::node::redis {

// The request consists of the client's words from `first_word` on. Returns false if its jobs must
// finish before the next request is admitted.
bool admit(Instance& instance, Client& client, std::size_t first_word);
void add_error_reply(Client& client, std::string_view error);

}  // namespace rejoin::node::redis
