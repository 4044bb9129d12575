// Links on which nothing happens: their exchanges stretch (idle_link.h), and their silence is no
// sign of death. Any change, message other than an equal summary, or doubt ends that.
#pragma once

#include <algorithm>

#include "idle/idle_link.h"
#include "tables.h"

namespace rejoin::node {

class IdleLinks : Part {
 public:
  struct Uses {
    Exchange& exchange;
    Peers& peers;
    Rebases& rebases;
    Visibility& visibility;
  };
  IdleLinks(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- Something happens ----
  void stir(const Peer& peer);
  void stir_all();
  void stir(const SpaceReplica& space);  // all who have it
  void stir_members(const SpaceReplica& space);  // but not devices
  // One that is sent, or has come.
  void note_message(const Peer& peer, const transport::Body& body);
  // If its link is idle, the peer is asked at once whether it is there.
  void doubt(const Peer& peer);

  // ---- Nothing does ----
  transport::Pause offer(const Peer& peer);
  void on_equal_summary(const Peer& peer, const transport::Pause& theirs);
  // While a link is idle these stand in for those of Peers and Exchange.
  void tick(const Peer& peer);
  Micros deadline(const Peer& peer) const;

  bool is_idle(const Peer& peer) const { return peers_[peer].is_idle(); }
  Micros woke_at(const Peer& peer) const { return peers_[peer].woke_at(); }
  // Its link was idle, and it has not been heard since.
  bool is_in_doubt(const Peer& peer) const {
    return peer.alive && peers_[peer].woke_at() > peer.last_heard;
  }
  // Since when the peer should have been heard, and was not.
  Micros silent_since(const Peer& peer) const {
    return is_idle(peer) ? now() : std::max(peer.last_heard, peers_[peer].woke_at());
  }

 private:
  const Uses uses_;

  void on_reset(const Peer& peer) override { stir(peer); }

  PerPeer<IdleLink, true> peers_;
};

}  // namespace rejoin::node
