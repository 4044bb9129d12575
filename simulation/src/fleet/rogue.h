// A stolen device. It runs the real protocol, and also forges messages with full knowledge of the
// receiver's state. None of them may change anything outside the spaces that it may write.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "hosts/host.h"
#include "rejoin/simulation/random.h"
#include "scenario/fleet_layout.h"
#include "wire/message.h"
#include "world/world.h"

namespace rejoin::simulation {

class Rogue {
 public:
  Rogue(World& world, const FleetLayout& layout, NodeIndex node, const Random& random)
      : world_(world), layout_(layout), node_(node), random_(random) {}

  void start();
  // Its forgeries use the envelope of its last real message to the same node.
  void note_sent(NodeIndex to, const transport::Message& message);
  const std::set<std::string>& guesses() const { return guesses_; }
  // Describes a node that has not learned of its revocation; empty if there is none.
  std::string unenforced_revocation() const;

 private:
  Host& host(NodeIndex node) const;
  void attack_later();
  void attack(Host& target);
  void flood(Host& target);
  void deliver(Host& target, transport::Body body);
  void revoke();
  bool is_revoked_at(const Host& hub) const;
  bool may_change(const Host& target, const std::string& space) const;
  std::map<std::string, std::string> protected_state(const Host& target) const;

  World& world_;
  const FleetLayout& layout_;
  const NodeIndex node_;
  Random random_;
  std::map<NodeIndex, transport::Message> envelopes_;  // by receiver
  std::set<std::string> guesses_;
  bool floods_ = false;
  std::optional<NodeIndex> revoked_at_;
};

}  // namespace rejoin::simulation
