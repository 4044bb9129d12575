// After a restore from a backup: waits for every node that may have later writes of this one,
// because those may have spent its escrow rights (docs/internals/replication.md, "Restores").
#pragma once

#include <set>
#include <string>
#include <vector>

#include "catalog/succession.h"

namespace rejoin::node {

class Recovery : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    const DeviceIndex& devices;
    const ReplicaSet& members;
    const PeerTable& peers;
    Succession& succession;
    RestoreWait& wait;
  };
  Recovery(Context& context, const Uses& uses);

  Status confirm(bool releases_rights);
  std::vector<std::string> remarks() const;

  void tick();
  Micros deadline() const { return due_; }

 private:
  bool has_member_answered(const Peer& member) const;
  void note_answers();
  std::set<std::string> awaited_members(const Badge::Restore& restored) const;
  std::map<std::string, Permissions> awaited_devices() const;
  void set_wait(RestoreWait wait);

  const Uses uses_;
  std::set<std::string> answered_members_;
  std::set<std::string> answered_devices_;
  Micros due_ = never;
};

}  // namespace rejoin::node
