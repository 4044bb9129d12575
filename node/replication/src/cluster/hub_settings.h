// The settings of a hub that can change while it runs, and what its devices learn of them: the
// device rules and the list of hubs.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/neighbours.h"

namespace rejoin::node {

class HubSettings : Part {
 public:
  struct Uses {
    Hellos& hellos;
    DeviceIndex& index;
    MemberList& members;
    Neighbours& neighbours;
    PeerTable& peers;
  };
  HubSettings(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Commands, as in Core ----
  Status check_rules(const std::vector<DeviceRule>& rules) const;
  Status set_rules(std::vector<DeviceRule> rules, std::vector<SpacePattern> carried);
  void set_public_keys(PublicKeys keys);

  void review();  // after the member list has been read

 private:
  void replace_device_rules(std::vector<DeviceRule> rules);
  HubList list_hubs() const;
  void introduce_to_devices();

  const Uses uses_;
  std::optional<std::uint64_t> listed_version_;  // of the members, in DeviceIndex::hub_list
};

}  // namespace rejoin::node
