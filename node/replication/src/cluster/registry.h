// Reads and writes the hubs' replicated records of their devices, in devices_space: keys,
// invitations, revocations, and the hub to which each is connected.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "cluster/neighbours.h"
#include "cluster/revocation_check.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

class Registry : Part {
 public:
  struct Uses {
    Catalog& catalog;
    Driver& driver;
    Hellos& hellos;
    DeviceIndex& index;
    MemberList& members;
    Neighbours& neighbours;
    Opener& opener;
    PeerTable& peers;
    Sender& sender;
  };
  Registry(Context& context, const Uses& uses)
      : Part(context),
        uses_(uses),
        revocations_(context, {uses.catalog, uses.driver, uses.index, uses.opener}) {}

  // ---- Commands, as in Core ----
  Status invite(const std::string& name, DeviceRecord::Invitation invitation,
                const std::string& author);
  Status enrol(const std::string& name, const std::string& key);
  Result<std::string> prove(std::string_view bytes);
  Status revoke(const std::string& name, const std::string& author, bool is_removal);
  Status confirm_revocations();

  void on_changed();  // devices_space
  void read();        // updates the DeviceIndex without waiting for the next tick
  void tick();

 private:
  using Names = std::set<std::string>;

  DeviceRecord find(const std::string& name);  // empty if there is none
  Status check_name(const std::string& name) const;
  Status check_spaces_of(const std::string& name) const;
  Status write(const std::string& name, const std::string& author, const char* note,
               const std::function<Status(MapRef record)>& change);
  void write_observations(OpenSpace& space);
  bool has_unread_writes() const;
  Names names_to_read(const Replica& replica);
  void correct_link(const std::string& name, const DeviceRecord& record);
  void apply_alias(const std::string& name);
  void check_revocations();
  void disconnect_revoked();

  const Uses uses_;
  RevocationCheck revocations_;
  Clock read_clock_;  // of devices_space, at the last reading
};

}  // namespace rejoin::node
