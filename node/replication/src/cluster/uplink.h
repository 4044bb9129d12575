// A device's side of its links: the grant that it was given, the one hub that it uses at a time,
// and the other devices at its site.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "catalog/removals.h"
#include "cluster/neighbours.h"

namespace rejoin::node {

class Uplink : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    Hellos& hellos;
    Links& links;
    MemberList& members;
    Neighbours& neighbours;
    Opener& opener;
    PeerTable& peers;
    Removals& removals;
    Reporter& reporter;
  };
  Uplink(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void restore_grant();  // from local_space
  // From the hello of a trusted peer. An empty grant makes this node a plain leaf.
  void note_grant(const Peer& hub, const std::string& encoded);
  // Takes the place of NeighbourSearch::review() on a device.
  void review();
  // Tells the hub what has changed, at most twice per exchange interval. It has no deadline of its
  // own, so that it keeps no idle device awake.
  void report();

 private:
  void take_hub_list(const HubList& list);
  void take_grant(std::optional<Grant> grant);
  void tend_hubs();
  void keep_only(const Peer& hub);
  void tend_siblings();
  Micros backoff() const;

  const Uses uses_;
  std::string hub_;               // that is in use; empty: none
  std::size_t next_hub_ = 0;      // in HubDirectory::names()
  int failures_ = 0;              // since a hub was last in use
  std::optional<Micros> try_at_;  // unset before the first attempt
  Micros attempt_ends_at_{0};
  bool prefers_advertised_ = false;  // changes whenever all hubs have been asked in vain
  Micros report_at_{0};
  std::map<std::string, Micros> sibling_turns_;  // when each is next asked, or given up
  std::map<std::string, std::string> grants_;    // the latest of each hub, encoded
};

}  // namespace rejoin::node
