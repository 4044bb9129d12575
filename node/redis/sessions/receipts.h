// WAIT and WAITAOF: waits until a client's writes are durable on other nodes.
#pragma once

#include "redis/execution/instance.h"

namespace rejoin::node::redis {

// Carries out the client's ReceiptWait, and adds the reply.
Task<> wait_for_receipts(Instance& instance, Client& client);

}  // namespace rejoin::node::redis
