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
#include "rejoin/node/lease.h"

namespace rejoin::node {

// A caller first gets its turn among the callers, and then enters. The core needs no turn: it takes
// the space as soon as the callers who are in it have left. The order of locks is a turn, the
// node's lock, and then the space itself. So a caller that has entered never waits for the node.
class SharedSpace final : public SpaceLock {
 public:
  // `node` names the node for deadlock detection. `is_stopping` ends all deferring.
  SharedSpace(std::string name, bool is_durable, const void* node,
              const std::atomic<bool>& is_stopping)
      : name_(std::move(name)), is_durable_(is_durable), node_(node), is_stopping_(is_stopping) {}

  const std::string& name() const { return name_; }
  bool is_durable() const { return is_durable_; }
  void set_lease(std::shared_ptr<Lease> lease) { lease_ = std::move(lease); }  // while it is taken
  Lease& lease() const { return *lease_; }

  // ---- For the core ----
  bool try_lock(bool is_awaited) override;
  void lock() override;
  void unlock() override;

  // ---- For callers ----
  FairSharedMutex& turns() { return turns_; }
  void enter();
  // Returns true if the core has deferred work. The caller must then have it collect the space.
  bool leave(bool may_have_changed);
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

  const std::string name_;
  const bool is_durable_;
  const void* const node_;
  const std::atomic<bool>& is_stopping_;
  std::shared_ptr<Lease> lease_;
  FairSharedMutex turns_;
  std::chrono::microseconds busy_until_{0};  // of a leaky bucket of commits

  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t callers_ = 0;
  std::chrono::steady_clock::time_point held_since_;
  bool is_taken_ = false;
  bool is_awaited_ = false;  // by the core, so no further caller enters
  Clock clock_;
  std::atomic<bool> has_evicted_ = false;
};

}  // namespace rejoin::node
