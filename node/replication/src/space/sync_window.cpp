#include "space/sync_window.h"

#include <utility>

#include "catch_up/exchange.h"
#include "catch_up/reports.h"
#include "peers/peers.h"

namespace rejoin::node {

namespace {
// Beside so much, what a sync costs does not count.
constexpr std::size_t unsynced_bytes_max = 512u << 10;
}  // namespace

void SyncWindow::note_record(std::size_t batch_bytes) {
  if (options().sync_every <= Micros{0}) return;
  if (!std::exchange(has_records_, true)) ends_at_ = now() + options().sync_every;
  if (batch_bytes >= unsynced_bytes_max) end();
}

void SyncWindow::end_for(Position gate) {
  if (gate > taken_) end();
}

void SyncWindow::tick() {
  if (ends_at_ <= now()) end();
}

// With a peer that has just come there is no routine yet: the two catch up at once.
bool SyncWindow::puts_off(const Peer& peer, Position gate) {
  if (!is_open() || gate <= taken_ || now() - peer.alive_since < options().peer_timeout) {
    return false;
  }
  is_owed_[peer] = true;
  owes_devices_ = owes_devices_ || peer.is_device;
  return true;
}

void SyncWindow::note_batch(Position end) {
  taken_ = end;
  if (!std::exchange(has_records_, false)) return;
  const auto make_up = [&](const Peer& peer) {
    if (!std::exchange(is_owed_[peer], false) || !peer.alive) return;
    uses_.reports.make_up(peer);
    uses_.exchange.greet(peer);
  };
  std::ranges::for_each(uses_.peers.all(), make_up);
  if (std::exchange(owes_devices_, false)) std::ranges::for_each(uses_.peers.devices(), make_up);
}

}  // namespace rejoin::node
