// The nodes for which a restored node still waits before it uses its escrow rights.
// cluster/recovery.h keeps it up to date.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "rejoin/node/devices.h"

namespace rejoin::node {

struct RestoreWait {
  bool is_unknown = false;  // the nodes have not been listed yet
  std::set<std::string> members;
  std::map<std::string, Permissions> devices;

  bool awaits_members() const { return is_unknown || !members.empty(); }
  bool is_over() const { return !awaits_members() && devices.empty(); }
  bool delays(const std::string& space) const {
    return awaits_members() || std::ranges::any_of(devices, [&](const auto& device) {
             return device.second.may_read(space);
           });
  }
};

}  // namespace rejoin::node
