#include "redis/sessions/receipts.h"

#include <algorithm>
#include <atomic>

namespace rejoin::node::redis {
namespace {

Task<> wait_on_peers(Instance& instance, Connection& connection, const Space& space,
                     const WaitCondition& condition, Deadline deadline) {
  std::atomic<bool> has_ended = false;
  const Subscription waiting = space.async_wait(condition, [&](bool) {
    has_ended = true;
    connection.wake();
  });
  while (!has_ended && steady_now() < deadline && !connection.has_input_ended() &&
         !connection.is_closed() && !instance.is_draining) {
    co_await instance.busy_script.next_event(connection, deadline);
  }
  co_return {};
}

// Without writes, every reachable peer counts.
std::size_t peers_with(const Space& space, const Clock& writes) {
  if (writes.empty()) {
    const auto replicates = [](const PeerStatus& peer) { return peer.alive && peer.carries; };
    return static_cast<std::size_t>(std::ranges::count_if(space.status().peers, replicates));
  }
  WaitCondition more{WaitCondition::Kind::on_peers, writes, 1};
  while (space.check(more)) ++more.count;
  return more.count - 1;
}

}  // namespace

Task<> wait_for_receipts(Instance& instance, Client& client) {
  const ReceiptWait wait = std::exchange(client.receipt_wait, {}).value_or(ReceiptWait());
  const Deadline deadline = deadline_after(wait.timeout);
  auto writes = client.last_writes;
  if (writes.empty()) writes[client.database] = std::make_shared<Clock>();
  std::size_t peers = SIZE_MAX;
  bool is_durable = true;
  for (const auto& [database, clock] : writes) {
    const WaitCondition condition{WaitCondition::Kind::on_peers, *clock, wait.peers};
    co_await wait_on_peers(instance, *client.connection, *database->space, condition, deadline);
    const bool exists = instance.node.space(database->name).ok();
    peers =
        std::min(peers, exists && database->is_durable ? peers_with(*database->space, *clock) : 0);
    is_durable = is_durable && database->is_durable;
  }
  const std::size_t begin = client.replies.size();
  Reply reply(client.replies, client.is_resp3);
  if (wait.reports_local) {
    reply.array(2);
    reply.integer(is_durable ? 1 : 0);  // the replies to the writes have waited for that
  }
  reply.count(peers);
  client.end_reply(begin);
  co_return {};
}

}  // namespace rejoin::node::redis
