// Holds back peers' events while the host reads the evicted cells that they write
// (docs/internals/larger-than-memory.md, "Loading").
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "catalog/cache.h"

namespace rejoin::node {

class Loads : Part {
 public:
  struct Uses {
    Cache& cache;
    Catalog& catalog;
    Driver& driver;
    const PeerTable& peers;
  };
  Loads(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Passes the events on, now or after a load. The messages of a space keep their order.
  void on_events(OpenSpace& space, const Peer& peer, transport::Events& message);
  std::vector<Load> take() { return std::exchange(requested_, {}); }
  void loaded(Load& load);
  void forget(const OpenSpace& space);
  bool is_loading(const OpenSpace& space) const { return queues_.contains(space.replica.id); }
  std::size_t held_bytes() const { return held_bytes_; }

 private:
  struct Held {
    Slot slot = 0;
    std::uint32_t epoch = 0;
    std::uint32_t staleness_version = 0;
    transport::Events message;
  };
  struct Queue {
    std::vector<Held> loading;
    std::vector<Held> later;
    int rounds = 0;  // of prefetching for `loading`
  };

  void advance(OpenSpace& space, bool needs_more);
  void deliver(OpenSpace& space, const std::vector<Held>& messages);
  bool install(OpenSpace& space, Prefetch& prefetch);
  std::vector<Held> release(std::vector<Held>& held);

  const Uses uses_;
  std::map<SpaceId, Queue> queues_;  // of the spaces for which the host has a load
  std::vector<Load> requested_;
  std::size_t held_bytes_ = 0;
};

}  // namespace rejoin::node
