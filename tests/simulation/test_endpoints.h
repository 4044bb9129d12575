// Endpoints for tests of the network alone: always up, and reachable to each other.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "network/network.h"

namespace rejoin::simulation {

struct TestEndpoints : Endpoints {
  std::function<void(NodeIndex, NodeIndex, const std::string&)> on_message;

  bool deliver(NodeIndex from, NodeIndex to, std::uint64_t, std::string bytes) override {
    on_message(from, to, bytes);
    return true;
  }
  bool is_listening(NodeIndex) const override { return true; }
  bool considers_reachable(NodeIndex, NodeIndex) const override { return true; }
  void lost_connection(NodeIndex, NodeIndex) override {}
};

}  // namespace rejoin::simulation
