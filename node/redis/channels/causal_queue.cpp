#include "redis/channels/causal_queue.h"

#include <utility>

namespace rejoin::node::redis {

void CausalQueue::add(std::vector<CausalToken> after, std::size_t bytes,
                      std::function<void()> deliver) {
  const auto deadline = std::chrono::steady_clock::now() + wait_max;
  entries_.push_back({std::move(after), bytes, deadline, std::move(deliver)});
  bytes_ += bytes;
  if (!wait_ || bytes_ > bytes_max_) advance();
}

bool CausalQueue::start_waiting(const Entry& entry) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(entry.deadline -
                                                                 std::chrono::steady_clock::now());
  if (left.count() <= 0 || bytes_ > bytes_max_) return false;
  for (const CausalToken& token : entry.after) {
    const Space* space = find_space_(token.space());
    if (space == nullptr) continue;
    // Any other error, such as that of a deleted space, would end each wait at once.
    const Status reached = space->wait_for(token, {});
    if (reached || reached.error().code != ErrorCode::timeout) continue;
    wait_ = space->when_reached(token, left).then([this](const Status&) {
      mailbox_.post([this] { advance(); });
    });
    return true;
  }
  return false;
}

void CausalQueue::advance() {
  wait_.reset();
  while (!entries_.empty() && !start_waiting(entries_.front())) {
    const Entry entry = std::move(entries_.front());
    entries_.pop_front();
    bytes_ -= entry.bytes;
    entry.deliver();
  }
}

}  // namespace rejoin::node::redis
