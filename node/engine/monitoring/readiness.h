// Whether a node has joined its cluster and has not begun to stop (NodeHandle::is_ready).
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <string>

#include "core/core.h"
#include "engine/monitoring/catch_up.h"

namespace rejoin::node {

// Thread-safe.
class Readiness {
 public:
  explicit Readiness(const NodeOptions& options)
      : has_joined_(!options.overlay || options.overlay->discover.empty()) {}

  // Before the first question. `is_outdated`: the cluster may have removed this node, and have
  // garbage-collected what its store still contains.
  void begin(Now now, bool is_outdated) {
    started_at_ = now.monotonic;
    is_outdated_ = is_outdated;
  }
  void begin_stop() { is_stopping_ = true; }
  // With the core's lock held. A node that discovers its peers may have started with an empty
  // volume, so it is not ready until it has what they had when they first reported.
  bool is_ready(const Core& core, const Discovery& discovery, Now now);
  // The same. A write to outdated state could diverge, so it must wait until the node has joined.
  bool accepts_writes(const Core& core, const Discovery& discovery, Now now) {
    if (is_outdated_ && has_joined(core, discovery, now)) is_outdated_ = false;
    return !is_outdated_;
  }
  bool may_refuse_writes() const { return is_outdated_; }  // it needs no lock

 private:
  bool has_joined(const Core& core, const Discovery& discovery, Now now);
  bool has_caught_up(const Core& core, const Discovery& discovery, Now now);

  std::atomic<bool> is_stopping_ = false;
  std::chrono::microseconds started_at_{0};
  std::atomic<bool> is_outdated_ = false;
  std::mutex mutex_;
  bool has_joined_;
  std::map<std::string, CatchUpGoals> goals_;  // by space
};

}  // namespace rejoin::node
