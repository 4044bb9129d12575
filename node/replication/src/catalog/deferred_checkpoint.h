// The encoding of a checkpoint, which runs once, on the first thread that needs the result or the
// document. The others wait for it, so it needs no further lock.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <utility>

namespace rejoin::node {

class DeferredCheckpoint {
 public:
  explicit DeferredCheckpoint(std::function<void()> encoder) : encoder_(std::move(encoder)) {}

  bool is_encoded() const { return is_encoded_; }
  void encode() {
    if (is_encoded_) return;
    const std::lock_guard guard(mutex_);
    if (is_encoded_) return;
    std::exchange(encoder_, nullptr)();
    is_encoded_ = true;
  }

 private:
  std::mutex mutex_;
  std::function<void()> encoder_;
  std::atomic<bool> is_encoded_ = false;
};

}  // namespace rejoin::node
