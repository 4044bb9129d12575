// What holds in every state of a cluster, whatever happens to it.
#pragma once

#include <map>
#include <string>

#include "check/certificate.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/simulation/workload.h"
#include "world/clones.h"
#include "world/world.h"

namespace rejoin::simulation {

class StateChecks {
 public:
  StateChecks(World& world, const Clones& clones) : world_(world), clones_(clones) {}

  // Equal clocks have equal hashes, at any node and time.
  void certify(Host& host, const std::string& space);
  // Of a disk that had less than it said, so that an id may go on from there.
  void forget(const std::string& space) { certificates_[space].forget(); }
  void check_origins(Host& host, const std::string& space, const Clock& shown);
  // Much work: at one node after the other, or at all.
  void look(bool all_nodes);

 private:
  void look(Host& host);
  void check_peers_claims(Host& host);

  World& world_;
  const Clones& clones_;
  std::map<std::string, CertificateChecker> certificates_;  // by space
  NodeIndex next_deep_check_ = 0;
};

}  // namespace rejoin::simulation
