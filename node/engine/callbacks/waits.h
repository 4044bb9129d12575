// Callers that wait for a state of a space.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "core/core.h"
#include "rejoin/node/space.h"

namespace rejoin::node {

// Far beyond any use, and a deadline that does not overflow: "for ever" may come as
// milliseconds::max().
inline constexpr std::chrono::milliseconds longest_wait = std::chrono::hours(24 * 365);

bool holds(const Core& core, const std::string& space, const WaitCondition& condition);
// Describes how far the node has come. `storage_error` is the reason if the disk refuses writes.
std::string how_far(const Core& core, const std::string& space, const WaitCondition& condition,
                    Now now, const std::string& storage_error);
// The same for a node that waits until it may use its escrow rights.
std::string why_rights_wait(const SpaceStatus& status);

// The thread that changes the core tests the conditions, so a waiter wakes only when its own holds.
// The core's lock is taken before the lock in here, never after.
class Waits {
 public:
  using Test = std::function<bool(const Core&)>;
  using Done = std::function<void(bool holds)>;

  // These need the core's lock, so that no change is missed. `done` is called at most once,
  // with false if the space is removed or could not be woken. It stays awake meanwhile.
  std::uint64_t add(const Core& core, const std::string& space, Test test, Done done);
  void check(const Core& core, const std::string& space);
  void forget(const std::string& space);  // frees the memory of a space without waiters

  // After it returns, `done` will not be called, and is not running on another thread. Any `done`
  // may call it.
  void remove(const std::string& space, std::uint64_t id);
  void close();  // ends all waits, and those that are added later

  // Removes a wait at the end of a scope.
  struct Guard {
    Waits& waits;
    const std::string& space;
    std::uint64_t id;
    ~Guard() { waits.remove(space, id); }
  };

 private:
  struct Waiter {
    Test test;
    Done done;
    SpacePin pin;
  };
  void finish(const std::string& space, std::uint64_t id, bool holds);

  std::recursive_mutex mutex_;
  std::map<std::string, std::map<std::uint64_t, Waiter>> waiters_;
  std::uint64_t last_id_ = 0;
  bool closed_ = false;
};

}  // namespace rejoin::node
