// What a platform such as Kubernetes does to an overlay: it lists the nodes in DNS, and stops them
// gracefully when the cluster is scaled down.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "rejoin/simulation/workload.h"
#include "world/world.h"

namespace rejoin::simulation {

class Orchestrator {
 public:
  explicit Orchestrator(World& world) : world_(world) {}

  // With `discover_interval`, no node is configured with peers.
  bool has_discovery() const;
  void start();
  // Calls `remove` once the node has handed its writes over, or when the faults are about to end.
  void stop(NodeIndex node, const std::function<void()>& remove);
  // What a stopped node has lost or left behind; empty if nothing.
  std::string unsettled() const;

 private:
  struct Stopped {
    std::string member;
    std::map<std::string, Clock> clocks;  // of its durable spaces
  };
  void discover(NodeIndex node, Duration interval);

  World& world_;
  Random random_{0};
  std::vector<Stopped> stopped_;
  bool was_any_killed_ = false;
};

}  // namespace rejoin::simulation
