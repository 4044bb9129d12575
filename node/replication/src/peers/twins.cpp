// Several running processes with one name, such as the clones of a disk image.
//
// A process that answers a challenge normally replaces the previous one, which must have ended. If
// a replaced process answers again, both are running. It then gets a slot of its own, as a twin,
// and so does every further process until the duplicates are gone.
#include <algorithm>

#include "catch_up/exchange.h"
#include "membership/neighbours.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "space/spaces.h"

namespace rejoin::node {

namespace {
constexpr std::size_t replaced_processes_max = 16;
constexpr std::size_t twins_max = 4096;
constexpr std::size_t processes_per_device_max = 8;
}  // namespace

const Peer* Peers::find(const std::string& name, std::uint64_t process) const {
  const auto twin = twins_.find(process);
  if (twin != twins_.end() && at(twin->second).name == name) return &at(twin->second);
  return find(name);
}

// A process that was just confirmed is not reachable until it has become a neighbour.
bool Peers::is_running(const Peer& peer) const {
  return peer.incarnation != 0 &&
         (peer.alive || now() - peer.confirmed_at < options().peer_timeout);
}

std::size_t Peers::processes_named_as(const Peer& peer) const {
  if (twins_.empty()) return 1;
  const Peer* first = find(peer.name);
  std::size_t count = first != nullptr && is_running(*first) ? 1 : 0;
  for (const auto& [process, slot] : twins_) {
    count += at(slot).name == peer.name && is_running(at(slot)) ? 1 : 0;
  }
  return count;
}

void Peers::note_replaced(const Peer& peer, std::uint64_t process) {
  if (process == 0) return;
  std::vector<std::uint64_t>& replaced = replaced_[peer];
  if (replaced.size() == replaced_processes_max) replaced.erase(replaced.begin());
  replaced.push_back(process);
}

bool Peers::runs_beside(const Peer& peer, std::uint64_t process) const {
  if (!options().badge || process == peer.incarnation || !is_running(peer)) return false;
  if (twins_.size() >= twins_max || twins_.contains(process)) return false;
  if (peer.is_device && processes_named_as(peer) >= processes_per_device_max) return false;
  return std::ranges::count(replaced_[peer], process) > 0 || processes_named_as(peer) > 1;
}

const Peer& Peers::add_twin(const Peer& of, std::uint64_t process) {
  std::deque<Peer>& slots = of.is_device ? devices_ : all_;
  const auto unused = std::ranges::find_if(
      slots, [&](const Peer& peer) { return peer.is_twin && !is_running(peer); });
  Peer& twin = unused == slots.end() ? new_slot(of.is_device) : *unused;
  if (twin.is_twin) release_twin(twin);
  reuse(twin, of.name, true);
  twin.last_message = now();
  twins_[process] = twin.slot;
  uses_.neighbours.copy_standing(of, twin);
  return twin;
}

void Peers::release_twin(Peer& twin) {
  if (twin.incarnation == 0) return;
  twins_.erase(twin.incarnation);
  if (const Peer* first = find(twin.name)) note_replaced(*first, twin.incarnation);
  forget(twin);
  for (SpaceReplica* space : spaces_of(twin)) space->waiting.drop_from(twin.slot);
  if (twin.is_device) release_device(twin);
  reuse(twin, std::string(twin.name), true);
  uses_.exchange.stop(twin);
  if (std::ranges::none_of(all_, &Peer::alive)) together_since_ = never;
  uses_.identities.note_twins(twin, false);
}

}  // namespace rejoin::node
