// Hands work to the listener's event loop.
#pragma once

#include <functional>
#include <mutex>

#include "server/io/event_loop.h"

namespace rejoin::node::redis {

// Thread-safe. Without a loop, work is discarded.
class Mailbox {
 public:
  void set_loop(EventLoop* loop) {
    const std::lock_guard guard(mutex_);
    loop_ = loop;
  }
  void post(std::function<void()> work) {
    const std::lock_guard guard(mutex_);
    if (loop_ != nullptr) loop_->post(std::move(work));
  }

 private:
  std::mutex mutex_;
  EventLoop* loop_ = nullptr;
};

}  // namespace rejoin::node::redis
