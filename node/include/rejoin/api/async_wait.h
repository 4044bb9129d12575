// Waiting for durability, replication or a token without blocking a thread.
#pragma once

#include <atomic>
#include <chrono>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <utility>

#include "rejoin/api/runtime_pointer.h"
#include "rejoin/api/subscription.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// A state of a space that a caller can wait for.
struct WaitCondition {
  enum class Kind : std::uint8_t {
    applied,         // this node has applied all writes in `clock`
    durable,         // they are durable on this node
    on_peers,        // they are durable on `count` peers
    on_peer,         // they are durable on `peer`
    durable_beyond,  // some write that is not in `clock` is durable on this node
  };
  Kind kind = Kind::applied;
  Clock clock = {};
  std::size_t count = 0;
  std::string peer = {};
};

// A wait that has not started yet. Start it with `co_await`, future() or then(). Its outcome is
// that of the blocking call: success, `timeout`, `closed` if the node stops, or `not_found` if the
// space is removed. The timeout counts from the start. A thread-safe value.
class [[nodiscard]] AsyncWait {
 public:
  // Calls `done` once, on a callback thread of the node and without any lock, so it may use the
  // node. If the outcome needs no node, or the node has stopped, it is called before this returns.
  // An exception from `done` is logged. Destroying the subscription cancels the wait.
  Subscription then(std::function<void(Status)> done) const;

  // The future always becomes ready, at the latest when the timeout has passed.
  std::future<Status> future() const;

  class Awaiter;
  // The coroutine resumes like a callback of then(), or continues on its own thread if the wait is
  // already over. Destroying the suspended coroutine cancels the wait, but must not race with its
  // resumption.
  Awaiter operator co_await() const;

 private:
  friend class Receipt;
  friend class Space;
  explicit AsyncWait(Status outcome) : outcome_(std::move(outcome)) {}
  AsyncWait(RuntimePointer runtime, std::string space, WaitCondition condition,
            std::chrono::milliseconds timeout);
  // Returns the function that cancels the wait.
  std::function<void()> start(std::function<void(Status)> done) const;

  RuntimePointer runtime_;
  std::string space_;
  WaitCondition condition_;
  std::chrono::milliseconds timeout_{0};
  std::optional<Status> outcome_;  // set if it is known without waiting
};

// The state of one `co_await`.
class AsyncWait::Awaiter {
 public:
  explicit Awaiter(AsyncWait wait) : wait_(std::move(wait)) {}
  static bool await_ready() { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine);
  Status await_resume() { return std::move(outcome_); }

 private:
  AsyncWait wait_;
  Status outcome_;
  // Set by await_suspend() and by the callback. The second one to arrive continues the coroutine.
  std::atomic<bool> has_one_arrived_ = false;
  Subscription subscription_;
};

inline AsyncWait::Awaiter AsyncWait::operator co_await() const { return Awaiter(*this); }

}  // namespace rejoin::node
