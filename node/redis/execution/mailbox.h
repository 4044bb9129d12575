// Hands work to the listener's event loop.
#pragma once

#include <functional>
#include <mutex>
#include <vector>

#include "server/io/event_loop.h"

namespace rejoin::node::redis {

// Thread-safe. Without a loop, work is discarded.
class Mailbox {
 public:
  void set_loop(EventLoop* loop) {
    const std::lock_guard guard(mutex_);
    loop_ = loop;
  }
  void post(std::function<void()> work);
  // From long work on the loop: lets the connections take a turn. Posted work stays for later.
  void serve_only_connections();

 private:
  std::mutex mutex_;
  EventLoop* loop_ = nullptr;

  // Only the loop uses these.
  bool is_holding_ = false;
  std::vector<std::function<void()>> held_;
};

}  // namespace rejoin::node::redis
