// Hosts that run on copies of a disk: cloned images and restored snapshots.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "hosts/host.h"
#include "world/world.h"

namespace rejoin::simulation {

class Clones {
 public:
  explicit Clones(World& world) : world_(world) {}

  // These stop the hosts that they change, and return false if a disk cannot be copied now.
  bool copy_disk(NodeIndex node, NodeIndex from);
  // Installs the image of the first node on the others.
  bool clone(const std::vector<NodeIndex>& nodes, Random& random);
  // Returns a function that restores the node's disk to its present state; empty on failure.
  std::function<bool()> snapshot(NodeIndex node);

  // Restarts a clone under its own name, as an operator does. Returns false if it has that name.
  bool rename(NodeIndex node);

  bool any_copied() const { return !copied_.empty(); }
  // Whether the disk of the node has ever been the source or the target of a copy.
  bool was_copied(NodeIndex node) const { return copied_.contains(node); }
  // Whether two hosts have ever used the name.
  bool was_shared(const std::string& name) const { return users_.contains(name); }
  // Whether `holds` is true of any host that has used the name.
  bool any_named(const std::string& name, const std::function<bool(const Host&)>& holds) const;
  // Describes a duplicate name that a node ought to report but does not; empty if there is none.
  std::string unreported_duplicate() const;

 private:
  bool can_copy(NodeIndex node, NodeIndex from) const;
  void install(NodeIndex node, NodeIndex from, const Host::Image& image);

  World& world_;
  std::set<NodeIndex> copied_;
  std::map<std::string, std::set<NodeIndex>> users_;  // of a name, other than its owner
};

}  // namespace rejoin::simulation
