// Finds the spaces that differ from a peer's: one hash of all spaces, a digest of each if that
// differs, and then a clock report for each digest that differs.
#pragma once

#include <vector>

#include "catalog/opener.h"

namespace rejoin::node {

class AntiEntropy : Part {
 public:
  struct Uses {
    Catalog& catalog;
    Driver& driver;
    HubTimes& hubs;
    BatchQueue& log;
    const MemberList& members;
    Opener& opener;
    PeerTable& peers;
    Sender& sender;
    TransferSlots& slots;
  };
  AntiEntropy(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  void send_summary(const Peer& peer);
  void restart(const Peer& peer);  // sends a summary, and counts that as a round
  void send_deferred();            // what the sync window held back

  void on_summary(const Peer& peer, const transport::Summary& message);
  void on_digests(const Peer& peer, const transport::Digests& message);
  // Call it after each message, which may have freed the report window or a transfer slot.
  void request_reports(const Peer& peer);

 private:
  bool defers(const Peer& peer);
  transport::Summary summary_for(const Peer& peer);
  transport::Pause offer_pause(const Peer& peer);
  void note_equal_summary(const Peer& peer);
  std::vector<OpenSpace*> spaces_to_list(const Peer& peer);
  void send_digests(const Peer& peer);
  bool may_request(const Peer& peer, std::size_t window);
  void request(const Peer& peer, SpaceId id);

  const Uses uses_;
};

}  // namespace rejoin::node
