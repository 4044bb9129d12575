// The hubs' records of their devices, as last read from devices_space, and what this hub has
// observed since. cluster/registry.h reads and writes the space.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/context.h"
#include "members/device_report.h"

namespace rejoin::node {

inline constexpr char unconfirmed_restore_text[] =
    "admits no device, because a restore from a backup may have undone revocations; on the hub, "
    "check `rejoin devices list`, revoke those devices again, and run `rejoin confirm-restore`";

class DeviceIndex : Part {
 public:
  using Site = std::map<std::string, Grant::Sibling>;
  using HeldCounts = std::map<std::string, std::uint64_t>;  // by device; "": by other nodes

  explicit DeviceIndex(Context& context)
      : Part(context), review_at(options().devices.empty() ? never : Micros{0}) {}

  // Whether a peer with this name is restricted to some spaces: a hub's device, or a sibling.
  bool is_restricted(const std::string& name) const;
  static bool can_record(std::string_view name);
  bool is_revoked(const std::string& name) const;
  std::string alias_of(const std::string& name) const;
  // Fails if the name, or its alias if it has one, is ambiguous under these rules.
  Status check_site(std::span<const DeviceRule> rules, const std::string& name) const;
  // The devices that have a key or an invitation, and are not revoked.
  std::set<std::string> known_names() const;
  Permissions permissions_for(const std::string& name) const;
  Grant grant_for(const std::string& name) const;
  // Whether the device has connected, and its current or an earlier rule allows the space.
  bool may_hold(const std::string& name, const std::string& space) const;
  bool has_attachment(const std::string& name, std::uint64_t id) const;
  // The devices that have connected, are not revoked, and may write the space.
  std::vector<std::string> writers_of(const std::string& space) const;
  // The devices of a site that sync with each other.
  Site linked_devices(const std::string& site) const;

  void set_rules(std::vector<DeviceRule> rules);  // and indexes all records again
  // Indexes a record. `former_sites` keeps each site as it was before its first change.
  void index(const std::string& name, const DeviceRecord& record,
             std::map<std::string, Site>& former_sites);
  void note_link(const std::string& name, bool is_up);
  void note_contact(const std::string& name, const std::string& contact);
  // `report` is null if the device has sent none.
  void note_holdings(const std::string& name, const DeviceReport* report);

  DeviceRecords records;
  bool may_lack_revocations = false;  // so no device is admitted (cluster/revocation_check.h)
  HubList hub_list;                   // for the grants
  // Observations are written in batches, at `write_at` or later.
  std::map<std::string, DeviceRecord::Link> unwritten_links;
  std::map<std::string, std::string> unwritten_contacts;
  std::map<std::string, DeviceRecord::Holdings> unwritten_holdings;
  Micros write_at{0};
  Micros review_at;
  // By space, for those that have held writes. A copy is in local_space.
  std::map<std::string, HeldCounts> held;

 private:
  const DeviceRecord::Holdings* holdings_of(const std::string& name) const;

  using Writers = std::map<std::string, std::set<std::string>>;

  std::vector<DeviceRule> former_rules_;  // only their names
  Writers writers_by_space_;
  Writers writers_by_pattern_;
  std::map<std::string, Site> sites_;
};

}  // namespace rejoin::node
