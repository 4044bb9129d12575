// The link from a handle to its node. Applications do not use it.
#pragma once

#include <memory>
#include <utility>

namespace rejoin::node {

class Runtime;

// Every call through a handle passes here, so this is where misuse is detected. It aborts with a
// message if the handle was moved from, if the process has forked since the node was opened, or if
// the thread is in a callback that holds the node's lock.
class RuntimePointer {
 public:
  RuntimePointer() = default;
  RuntimePointer(std::shared_ptr<Runtime> runtime) : runtime_(std::move(runtime)) {}

  explicit operator bool() const { return runtime_ != nullptr; }
  Runtime& operator*() const;
  Runtime* operator->() const { return &**this; }
  // For calls that never wait for the node's lock, and so are allowed in any callback.
  Runtime& without_lock() const;
  const std::shared_ptr<Runtime>& shared() const { return runtime_; }

 private:
  std::shared_ptr<Runtime> runtime_;
};

}  // namespace rejoin::node
