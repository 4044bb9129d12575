#include "engine/spaces/shared_space.h"

#include <algorithm>

#include "engine/callbacks/deadlock_detection.h"

namespace rejoin::node {

template <class Condition>
void SharedSpace::wait(std::unique_lock<std::mutex>& guard, const Condition& is_over) {
  if (is_over()) return;
  const BlockedWait blocking(node_);
  require_no_deadlock(blocking);
  changed_.wait(guard, is_over);
}

void SharedSpace::note_state() {
  const Document* document = lease_->document();
  if (document == nullptr) return;
  clock_ = document->clock();
  has_evicted_.store(rejoin::has_evicted(*document), std::memory_order_relaxed);
}

// ---- For the core ----

bool SharedSpace::try_lock(bool is_awaited) {
  if (is_awaited && is_stopping_) {
    lock();
    return true;
  }
  const std::lock_guard guard(mutex_);
  is_taken_ = callers_ == 0;
  is_awaited_ = !is_taken_ && (is_awaited_ || is_awaited);
  return is_taken_;
}

void SharedSpace::lock() {
  std::unique_lock guard(mutex_);
  is_taken_ = true;
  wait(guard, [&] { return callers_ == 0; });
  is_awaited_ = false;
}

void SharedSpace::unlock() {
  {
    const std::lock_guard guard(mutex_);
    note_state();
    is_taken_ = false;
  }
  changed_.notify_all();
}

// ---- For callers ----

void SharedSpace::enter() {
  std::unique_lock guard(mutex_);
  wait(guard, [&] { return !is_taken_ && !is_awaited_; });
  if (++callers_ == 1) held_since_ = std::chrono::steady_clock::now();
}

bool SharedSpace::leave(bool may_have_changed) {
  const std::lock_guard guard(mutex_);
  if (may_have_changed) note_state();
  if (--callers_ > 0) {
    held_since_ = std::chrono::steady_clock::now();
    return false;
  }
  if (is_taken_) changed_.notify_all();
  return is_awaited_;
}

// That is the case beyond 50,000 commits a second, after a burst of 16.
bool SharedSpace::is_streaming(std::chrono::microseconds now) {
  constexpr std::chrono::microseconds interval{20};
  constexpr int burst = 16;
  busy_until_ = std::clamp(busy_until_, now, now + 2 * burst * interval) + interval;
  return busy_until_ > now + burst * interval;
}

std::optional<std::chrono::steady_clock::time_point> SharedSpace::held_since() {
  const std::lock_guard guard(mutex_);
  return callers_ == 0 ? std::nullopt : std::optional(held_since_);
}

Clock SharedSpace::clock() {
  std::unique_lock guard(mutex_);
  wait(guard, [&] { return !is_taken_; });
  return clock_;
}

}  // namespace rejoin::node
