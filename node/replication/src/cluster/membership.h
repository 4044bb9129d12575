// Reads and writes the member list, which is replicated state like any other (members_space).
//
// Each node writes its own entry. No node gets data without being in the list: an overlay waits for
// a newcomer's entry, and other nodes enter every peer that connects.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/neighbours.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

class Membership : Part {
 public:
  struct Uses {
    AntiEntropy& anti_entropy;
    Catalog& catalog;
    const DeviceIndex& devices;
    DormantIndex& dormant;
    Driver& driver;
    Links& links;
    MemberList& members;
    Neighbours& neighbours;
    Opener& opener;
    PeerTable& peers;
    const RareSpaces& rare;
    Sender& sender;
    Succession& succession;
    const Timekeeper& timekeeper;
  };
  Membership(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void on_changed();  // members_space
  void read();        // updates the MemberList if it is stale

  void on_peer_up(const Peer& peer);
  Status recall(const std::vector<std::string>& members);
  Status remove(const std::string& member, const std::string& author);  // it may join again
  Status expel(const std::string& member, const std::string& author);   // until admit()
  Status admit(const std::string& member, const std::string& author);
  // Marks this node's entry (MemberEntry::stop_mark). Returns whether that has been written.
  bool announce_stop();
  // Commits to members_space, which must be open.
  Status write(const std::string& author, const char* note, const commits::Write& change);
  // The hubs whose device rules or `member_away_after` differ from this hub's.
  std::vector<std::string> hubs_with_other_rules() const;

 private:
  std::string rules_line() const;
  std::int64_t removal_version_of(const std::string& name) const;
  void read_removals();
  void disconnect_removed();
  void read_entries(const MapView& root);
  void read_complete_from(const MapView& root);
  void carry_spaces_of_members();
  void set_members(std::vector<std::string> names);
  void update_link(const Peer& peer);
  std::string own_entry() const;
  void enter_self();
  bool is_name_contested(std::string_view entry);
  bool enter(const std::string& name, const std::string& entry);

  const Uses uses_;
  std::set<std::string> unentered_;        // peers that have connected, and recalled members
  int overwritten_ = 0;                    // how often this node's entry named another endpoint
  std::int64_t complete_from_millis_ = 0;  // as last read
};

}  // namespace rejoin::node
