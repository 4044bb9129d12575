#include "engine/spaces/shared_space.h"

#include <algorithm>
#include <utility>

#include "base/disk_waits.h"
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

bool SharedSpace::enter(bool is_exclusive, bool may_wait) {
  std::unique_lock guard(mutex_);
  const auto is_loading = [&] { return is_exclusive_ || waiting_to_load_ > 0; };
  wait(guard, [&] { return is_loading() ? !may_wait : !is_taken_ && !is_awaited_; });
  if (is_loading()) return false;
  is_exclusive_ = is_exclusive;
  if (++callers_ == 1) held_since_ = std::chrono::steady_clock::now();
  return true;
}

bool SharedSpace::exclude_others() {
  std::unique_lock guard(mutex_);
  if (is_exclusive_) return false;
  if (callers_ > 1 && NoDiskWaits::is_active()) throw LoadError(NoDiskWaits::refuse());
  ++waiting_to_load_;
  changed_.notify_all();
  changed_.wait(guard, [&] { return !is_exclusive_ && waiting_to_load_ == callers_; });
  --waiting_to_load_;
  is_exclusive_ = true;
  lease_->begin_read();
  return true;
}

bool SharedSpace::are_others_waiting() {
  const std::lock_guard guard(mutex_);
  return waiting_to_load_ > 0;
}

bool SharedSpace::leave() {
  const std::lock_guard guard(mutex_);
  const bool was_exclusive = std::exchange(is_exclusive_, false);
  if (was_exclusive) note_state();
  if (--callers_ > 0) held_since_ = std::chrono::steady_clock::now();
  if (was_exclusive || waiting_to_load_ > 0 || (is_taken_ && callers_ == 0)) changed_.notify_all();
  return callers_ == 0 && is_awaited_;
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
