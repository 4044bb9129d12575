// Whether a space has what its peers had when they first reported. The goal is fixed, so that a
// peer that keeps writing cannot delay the end.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>

#include "core/core.h"
#include "engine/peers/discovery.h"

namespace rejoin::node {

// After this time, a node that reaches no peer serves alone, as it would in any partition.
inline constexpr std::chrono::seconds peer_search_time_max{15};

// Of one space. Use it with the core's lock held.
class CatchUpGoals {
 public:
  // Except for `has_source`, these ignore leaves. A leaf may be on a thin link, and has little that
  // the other members lack.
  struct Progress {
    bool has_peer = false;           // one is reachable
    bool has_source = false;         // a reachable peer has reported its state of the space
    bool is_behind = false;          // a reachable peer has writes that belong to the goal
    bool lacks_report = false;       // a reachable peer has not reported yet
    bool misses_peer = false;        // one is unreachable
    bool misses_found_peer = false;  // one is unreachable although it has answered the discovery
  };
  enum class Peers : std::uint8_t {
    all,
    larger,  // only those that have more new writes than the space has in total
  };

  Progress check(const Core& core, const Discovery& discovery, const std::set<std::string>& leaves,
                 const std::string& space, Peers peers, Now now);

 private:
  struct Goal {
    ReplicaId replica;  // a restarted peer has another one, and may have lost writes of the goal
    Clock clock;
  };
  std::map<std::string, Goal> goals_;  // by peer
};

// On a device, these are the other devices of its site.
std::set<std::string> leaves_of(const Core& core);

inline bool has_found_no_peer(const Discovery& discovery) {
  return discovery.has_asked_all() && discovery.found().empty();
}

}  // namespace rejoin::node
