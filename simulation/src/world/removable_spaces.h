// Spaces beside those of the workload, which operators close, drop, repair and delete at random.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/simulation/random.h"
#include "world/world.h"

namespace rejoin::simulation {

class RemovableSpaces {
 public:
  explicit RemovableSpaces(World& world) : world_(world) {}

  void start();
  // Describes a violation that remains after the faults: a deleted space that a node still has, or
  // a durable write that no copy contains. Empty if there is none.
  std::string unsettled() const;

 private:
  struct Space {
    std::string name;
    Clock durable = {};  // all writes that some node has had on its disk
  };

  void act(std::uint64_t step);
  void act_on(Host& host, Space& space, Random& random);
  void begin_drop(Host& host, const std::string& space, Host& peer);
  void watch_drop(Host& host, Host& peer, const std::string& space, Clock stored, int polls_left);
  std::string unsettled(const Space& space) const;

  World& world_;
  std::vector<Space> spaces_;
  std::map<std::pair<std::string, std::string>, std::string> last_peers_;  // by node and space
};

}  // namespace rejoin::simulation
