// The lifetime of a watch or an asynchronous wait.
#pragma once

#include <functional>
#include <utility>

namespace rejoin::node {

// Owns a registered callback, and cancels it when destroyed. It may outlive the node. Use it from
// one thread at a time.
class [[nodiscard]] Subscription {
 public:
  Subscription() = default;
  Subscription(Subscription&& other) noexcept;
  // Cancels the present callback first.
  Subscription& operator=(Subscription&& other) noexcept;
  ~Subscription();

  // Ensures that the callback is not called again, and waits for a running call to return. So do
  // not hold a mutex that the callback takes. It does not wait if that call is itself waiting for
  // the caller, as when a callback cancels itself.
  //
  // Aborts if a watch is cancelled inside read() or transact() of the same node.
  void cancel();

 private:
  friend class AsyncWait;
  friend class Space;
  explicit Subscription(std::function<void()> cancel) : cancel_(std::move(cancel)) {}

  std::function<void()> cancel_;
};

}  // namespace rejoin::node
