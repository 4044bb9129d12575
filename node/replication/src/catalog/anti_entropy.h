// Finds the spaces that differ from a peer's: one hash of all spaces, digests if that differs, and
// then a clock report for each digest that differs.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "catalog/opener.h"
#include "catalog/range_walk.h"

namespace rejoin::node {

class AntiEntropy : Part {
 public:
  struct Uses {
    Catalog& catalog;
    const DormantIndex& dormant;
    Driver& driver;
    HubTimes& hubs;
    Leases& leases;
    BatchQueue& log;
    const MemberList& members;
    Opener& opener;
    PeerTable& peers;
    Sender& sender;
    TransferSlots& slots;
    Waker& waker;
    RangeWalk& walk;
  };
  AntiEntropy(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void send_summary(const Peer& peer);
  void restart(const Peer& peer);  // sends a summary, and counts that as a round
  void send_deferred();            // what the sync window held back

  void on_summary(const Peer& peer, const transport::Summary& message);
  void on_digests(const Peer& peer, const std::vector<transport::SpaceDigest>& digests);
  void on_range(const Peer& peer, const transport::Range& message);
  // The dormant spaces that a peer has said that it lacks.
  std::vector<std::string> take_absences() { return std::exchange(absences_, {}); }
  // Call it after each message, which may have freed the report window or a transfer slot.
  void request_reports(const Peer& peer);

 private:
  bool defers(const Peer& peer);
  transport::Summary summary_for(const Peer& peer);
  transport::Pause offer_pause(const Peer& peer);
  void note_equal_summary(const Peer& peer);
  bool lists_all(const Peer& peer);
  std::vector<OpenSpace*> spaces_to_list(const Peer& peer, bool are_all);
  void send_digests(const Peer& peer);
  void send_pages(const Peer& peer, const std::vector<transport::SpaceDigest>& digests);
  Status on_digest(const Peer& peer, const transport::SpaceDigest& digest,
                   transport::Digests& declined);
  bool may_request(const Peer& peer, std::size_t window);
  void request(const Peer& peer, SpaceId id);
  void request_unconfirmed(const Peer& peer);

  const Uses uses_;
  std::vector<std::string> absences_;
};

}  // namespace rejoin::node
