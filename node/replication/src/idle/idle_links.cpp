#include "idle/idle_links.h"

#include <variant>

#include "catch_up/exchange.h"
#include "fleet/rebases.h"
#include "peers/peers.h"
#include "peers/visibility.h"

namespace rejoin::node {

void IdleLinks::stir(const Peer& peer) {
  IdleLink& link = peers_[peer];
  if (link.is_idle()) uses_.exchange.put_off(peer);
  link.stir(now());
}

void IdleLinks::stir_all() {
  for (const Peer& peer : uses_.peers.all()) stir(peer);
}

void IdleLinks::stir(const SpaceReplica& space) {
  stir_members(space);
  for (const Peer* device : space.devices) {
    if (uses_.visibility.hears(*device, space)) stir(*device);
  }
}

void IdleLinks::stir_members(const SpaceReplica& space) {
  for (const Peer& peer : uses_.peers.all()) {
    if (uses_.visibility.hears(peer, space)) stir(peer);
  }
}

// Pieces also ask whether summaries have crossed; a message that they carry counts by itself.
void IdleLinks::note_message(const Peer& peer, const transport::Body& body) {
  if (!std::holds_alternative<transport::Summary>(body) &&
      !std::holds_alternative<transport::Piece>(body) &&
      !std::holds_alternative<transport::PieceAck>(body)) {
    stir(peer);
  }
}

void IdleLinks::doubt(const Peer& peer) {
  if (!is_idle(peer)) return;
  stir(peer);
  uses_.peers.challenge(peer);
}

transport::Pause IdleLinks::offer(const Peer& peer) {
  const CoreOptions& own = options();
  const bool is_metered = own.metered || std::ranges::count(own.metered_peers, peer.name) > 0;
  // Equal summaries keep a leaf current, and it would have to rebase without them.
  constexpr int summaries_per_patience = 8;
  const Micros longest = uses_.rebases.patience_with(peer) / summaries_per_patience;
  return peers_[peer].offer(now(),
                            {own.exchange_interval, std::min(own.idle_interval, longest),
                             std::min(own.metered_idle_interval, longest)},
                            is_metered);
}

void IdleLinks::on_equal_summary(const Peer& peer, const transport::Pause& theirs) {
  IdleLink& link = peers_[peer];
  const bool was_idle = link.is_idle();
  const bool lacks_offer = link.hear(theirs, now());
  // One that woke waits for a sign of life.
  if (lacks_offer || (was_idle && !link.is_idle())) uses_.exchange.greet(peer);
}

void IdleLinks::tick(const Peer& peer) {
  const IdleLink& link = peers_[peer];
  if (link.overdue_at(options().exchange_interval) <= now()) return doubt(peer);
  if (link.speak_at() <= now()) uses_.exchange.exchange(peer);
}

Micros IdleLinks::deadline(const Peer& peer) const {
  const IdleLink& link = peers_[peer];
  return std::min(link.speak_at(), link.overdue_at(options().exchange_interval));
}

}  // namespace rejoin::node
