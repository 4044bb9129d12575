// The hubs' replicated records of their devices, in devices_space: keys, invitations, revocations,
// and to which hub each is connected.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "context.h"
#include "peers/peer.h"

namespace rejoin::node {

class Registry : Part {
 public:
  struct Uses {
    Commits& commits;
    Devices& devices;
    Identities& identities;
    Membership& membership;
    Neighbours& neighbours;
    Peers& peers;
    Sender& sender;
    Spaces& spaces;
  };
  Registry(Context& context, const Uses& uses)
      : Part(context), uses_(uses), due_(context.options.devices.empty() ? never : Micros{0}) {}

  // ---- Commands, as in Core ----

  Status invite(const std::string& name, const DeviceRecord::Invitation& invitation,
                const std::string& author);
  Status enrol(const std::string& name, const std::string& key);
  Status revoke(const std::string& name, const std::string& author);

  // ---- What this hub observes; written in batches ----

  void note_link(const std::string& name, bool is_up);
  void note_contact(const std::string& name, const std::string& contact);

  void changed();  // devices_space has changed
  void tick();
  void read_records();  // updates records() without waiting for the next tick
  Micros deadline() const { return due_; }

  // ---- Questions ----

  static bool can_record(std::string_view name);
  const DeviceRecords& records() const { return records_; }
  bool is_revoked(const std::string& name) const;
  Grant grant_for(const std::string& name) const;
  // The devices that have connected, are not revoked, and may write the space.
  std::vector<std::string> writers_of(const std::string& space) const;
  std::vector<DeviceStatus> status(Now at) const;

 private:
  const Uses uses_;

  using Names = std::set<std::string>;
  using Site = std::map<std::string, Grant::Sibling>;

  Status write(const std::string& name, const std::string& author, const char* note,
               const std::function<Status(MapRef record)>& change);
  void write_observations(SpaceReplica& space);
  Names names_to_read(const SpaceReplica& space);
  void index_record(const std::string& name, const DeviceRecord& record,
                    std::map<std::string, Site>& former_sites);
  Site linked_devices(const std::string& site) const;
  void disconnect_revoked();
  DeviceStatus status_of(const std::string& name, const DeviceRecord& record, Now at) const;

  DeviceRecords records_;
  Clock read_clock_;  // of devices_space, when they were read
  std::map<std::string, Names> writers_by_space_;
  std::map<std::string, Names> writers_by_pattern_;
  std::map<std::string, Site> sites_;

  std::map<std::string, DeviceRecord::Link> unwritten_links_;
  std::map<std::string, std::string> unwritten_contacts_;
  bool has_started_ = false;
  bool is_stale_ = true;
  Micros write_at_{0};  // at the earliest
  Micros due_;
};

}  // namespace rejoin::node
