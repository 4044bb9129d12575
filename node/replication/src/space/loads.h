// Holds back peers' events while the host reads the evicted cells that they write
// (docs/internals/larger-than-memory.md, "Loading").
#pragma once

#include <utility>
#include <vector>

#include "rejoin/transport/message.h"
#include "tables.h"

namespace rejoin::node {

class Loads : Part {
 public:
  struct Uses {
    Broadcast& broadcast;
    Cache& cache;
    Peers& peers;
    Rebases& rebases;
    Spaces& spaces;
    Visibility& visibility;
  };
  Loads(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Passes the events on, now or after a load. The messages of a space keep their order.
  void on_events(const Peer& peer, transport::Events& message);
  std::vector<Load> take() { return std::exchange(requested_, {}); }
  void loaded(Load& load);
  std::size_t held_bytes() const { return held_bytes_; }

 private:
  const Uses uses_;

  struct Held {
    std::uint32_t slot = 0;
    std::uint32_t epoch = 0;
    std::uint32_t staleness_version = 0;
    transport::Events message;
  };
  struct State {
    std::vector<Held> loading;  // empty unless the host has a load
    std::vector<Held> later;
    int rounds = 0;  // of prefetching for `loading`
  };

  void on_close(const SpaceReplica& space) override;
  void advance(SpaceReplica& space, bool needs_more);
  bool install(SpaceReplica& space, Prefetch& prefetch);
  std::vector<Held> release(std::vector<Held>& held);

  PerSpace<State> spaces_{context_};
  std::vector<Load> requested_;
  std::size_t held_bytes_ = 0;  // of all spaces
};

}  // namespace rejoin::node
