// The lock of one space, which the application's threads share with the core, and its lease.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/fair_mutex.h"
#include "core/lease.h"

namespace rejoin::node {

// A caller first gets its turn among the callers, and then enters. The core needs no turn: it takes
// the space as soon as the callers who are in it have left. The order of locks is a turn, the
// node's lock, and then the space itself. So a caller that has entered never waits for the node.
//
// Readers share the space. One that has to load cells waits for the others (ReadGate), and then has
// exclusive access until it leaves.
class SharedSpace final : public SpaceLock, public ReadGate {
 public:
  // It begins as taken by the core. `node` names the node for deadlock detection. `is_stopping`
  // ends all deferring.
  SharedSpace(std::shared_ptr<Lease> lease, const void* node, const std::atomic<bool>& is_stopping)
      : lease_(std::move(lease)), node_(node), is_stopping_(is_stopping) {}

  const std::string& name() const { return lease_->space(); }
  bool is_durable() const { return lease_->is_durable(); }
  Lease& lease() const { return *lease_; }

  // ---- For the core ----
  bool try_lock(bool is_awaited) override;
  void lock() override;
  void unlock() override;
  ReadGate* gate() override { return this; }

  // ---- For callers ----
  FairSharedMutex& turns() { return turns_; }
  // Returns false instead of waiting for a reader that loads, unless `may_wait` is set.
  bool enter(bool is_exclusive, bool may_wait);
  bool exclude_others() override;
  bool are_others_waiting() override;
  // Returns true if the core has deferred work. The caller must then have it collect the space.
  bool leave();
  // Notes a commit, and returns whether it is one of so many that they are better passed on
  // together.
  bool is_streaming(std::chrono::microseconds now);

  // These need no turn, and describe the state between two transactions.
  Clock clock();
  // Since when callers have been in the space without any of them leaving. Empty if it is free.
  std::optional<std::chrono::steady_clock::time_point> held_since();
  bool has_evicted() const { return has_evicted_.load(std::memory_order_relaxed); }

  std::atomic<bool> is_listed = false;  // among the spaces that SpaceTable has to collect

 private:
  template <class Condition>
  void wait(std::unique_lock<std::mutex>& guard, const Condition& is_over);
  void note_state();

  const std::shared_ptr<Lease> lease_;
  const void* const node_;
  const std::atomic<bool>& is_stopping_;
  FairSharedMutex turns_;
  std::chrono::microseconds busy_until_{0};  // of a leaky bucket of commits

  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t callers_ = 0;
  std::size_t waiting_to_load_ = 0;  // among the callers
  bool is_exclusive_ = false;        // for the one caller that does not wait
  std::chrono::steady_clock::time_point held_since_;
  bool is_taken_ = true;
  bool is_awaited_ = false;  // by the core, so no further caller enters
  Clock clock_;
  std::atomic<bool> has_evicted_ = false;
};

}  // namespace rejoin::node
