// A device's side of its links: the grant that it was given, the one hub that it uses at a time,
// and the other devices at its site.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "context.h"
#include "peers/peer.h"

namespace rejoin::node {

class Uplink : Part {
 public:
  struct Uses {
    Exchange& exchange;
    LocalState& local;
    Membership& membership;
    Neighbours& neighbours;
    Peers& peers;
  };
  Uplink(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // From the hello of a node that is not a device. An empty grant makes this node a plain leaf.
  void note_grant(const Peer& hub, const std::string& encoded);
  // Takes the place of Neighbours::tend() on a device.
  void tend();

 private:
  const Uses uses_;

  void on_open(const SpaceReplica& space) override;
  void take_grant(std::optional<Grant> grant);
  void tend_hubs();
  void keep_only(const Peer& hub);
  void tend_siblings();
  Micros backoff() const;

  std::string hub_;               // that is in use; empty: none
  std::size_t next_hub_ = 0;      // in options().peers
  int failures_ = 0;              // since a hub was last in use
  std::optional<Micros> try_at_;  // unset before the first attempt
  Micros attempt_ends_at_{0};
  std::map<std::string, Micros> sibling_turns_;  // when each is next asked, or given up
  std::map<std::string, std::string> grants_;    // the latest of each hub, encoded
};

}  // namespace rejoin::node
