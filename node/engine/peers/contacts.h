// Whom a node ought to hear, and why it does not: what the configuration, earlier runs and the
// transport know of that beside the core.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/core.h"
#include "engine/monitoring/log_queue.h"
#include "engine/peers/known_peers.h"
#include "rejoin/api/options.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

// Keys that do not fit, and nodes that are expected here and not heard.
struct LinkTroubles {
  transport::KeyTroubles keys;
  std::set<std::string> missing;
};

// Under the core's lock.
class Contacts {
 public:
  Contacts(const NodeOptions& options, LogQueue& log);

  KnownPeers& known() { return known_; }
  // What the transport says now. The log tells what is new of it.
  void note(const std::map<std::string, std::string>& not_found,
            const transport::KeyTroubles& keys);

  LinkTroubles troubles(const Core& core) const;
  // The core's, with the peers that it does not know, and why one is silent.
  SpaceStatus status(const Core& core, const std::string& space, Now now) const;
  std::vector<SpaceStatus> status(const Core& core, const std::vector<std::string>& spaces,
                                  Now now) const;

 private:
  std::vector<PeerStatus> absent(const Core& core, Now now) const;  // that the core does not know
  SpaceStatus status_with(const Core& core, const std::string& space, Now now,
                          const std::vector<PeerStatus>& absent) const;

  const NodeOptions& options_;
  LogQueue& log_;
  KnownPeers known_;
  std::map<std::string, std::string> not_found_;  // peers whose host has no address, and why
  transport::KeyTroubles keys_;
};

}  // namespace rejoin::node
