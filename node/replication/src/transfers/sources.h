// Parts of a large state from others than the peer that sends it (docs/internals/protocol.md, "Several
// sources").
#pragma once

#include <string_view>
#include <vector>

#include "tables.h"
#include "transfers/transfer.h"

namespace rejoin::node {

class Sources : Part {
 public:
  struct Uses {
    Interest& interest;
    Peers& peers;
    Sender& sender;
    Transfers& transfers;
    Visibility& visibility;
  };
  Sources(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // Whether a space's state is sent in parts.
  bool is_large(const SpaceReplica& space) const;
  void on_want_parts(const Peer& peer, const transport::WantParts& message);
  // After bytes of a transfer came in: finds out what they are, and takes out what they bring for
  // another one.
  void look_into(SpaceReplica& space, const Peer& peer);
  // Asks others for parts of what the peer is sending.
  void gather(SpaceReplica& space, const Peer& sender);
  void parts_ended(SpaceReplica& space, const Peer& helper);

 private:
  const Uses uses_;

  // The peers that send a state of which others may give parts.
  std::vector<const Peer*> gathering_from(const SpaceReplica& space) const;
  void take_over_parts(const SpaceReplica& space, IncomingTransfer& transfer);
  void take_parts(SpaceReplica& space, IncomingTransfer& transfer);
  void give(SpaceReplica& space, const Peer& sender, std::uint32_t number, std::string_view bytes);
};

}  // namespace rejoin::node
