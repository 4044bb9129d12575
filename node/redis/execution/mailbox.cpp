#include "redis/execution/mailbox.h"

#include <utility>

namespace rejoin::node::redis {

void Mailbox::post(std::function<void()> work) {
  const std::lock_guard guard(mutex_);
  if (loop_ == nullptr) return;
  loop_->post([this, work = std::move(work)]() mutable {
    is_holding_ ? held_.push_back(std::move(work)) : work();
  });
}

void Mailbox::serve_only_connections() {
  std::unique_lock guard(mutex_);
  EventLoop* const loop = loop_;  // it outlives the work that it runs
  guard.unlock();
  if (loop == nullptr) return;
  is_holding_ = true;
  try {
    loop->take_turn();
  } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): the next turn may get a thread
  }
  is_holding_ = false;
  for (std::function<void()>& work : std::exchange(held_, {})) post(std::move(work));
}

}  // namespace rejoin::node::redis
