#include "links/links.h"

#include <algorithm>
#include <utility>

#include "replica/machine.h"
#include "replica/schedule.h"

namespace rejoin::node {

namespace {
constexpr std::size_t replaced_processes_max = 16;
}  // namespace

// ---- Slots ----

const Peer* Links::find_or_add(const std::string& name, std::uint64_t process) {
  PeerTable& peers = uses_.peers;
  const Peer* known = peers.find(name, process);
  if (known && !known->policy.primary) {
    const Peer* first = peers.find(name);
    if (first && peers.is_running(*first)) return known;
    release_twin(*known);  // so that it can take the name over
    known = first;
  }
  return known ? known : peers.add_stranger(name);
}

const Peer& Links::add_twin(const Peer& of, std::uint64_t process) {
  PeerTable& peers = uses_.peers;
  const Peer& slot = peers.twin_slot(of);
  release_twin(slot);
  Peer& twin = peers.edit(peers.reuse(slot, of.name));
  twin.last_message = now();
  peers.add_twin(twin, process);
  // It continues where its process was before another one replaced it.
  if (of.is(Standing::neighbour)) {
    twin.overlay = of.overlay;
    twin.facts.is_leaf = of.facts.is_leaf;
  }
  return twin;
}

void Links::release_twin(const Peer& twin) {
  if (twin.incarnation == 0) return;
  PeerTable& peers = uses_.peers;
  peers.remove_twin(twin);
  if (const Peer* first = peers.find(twin.name)) note_replaced(*first, twin.incarnation);
  end_epoch(twin);
  twin.policy.trusted ? drop_waiting_events(twin) : release_device(twin);
  peers.edit(peers.reuse(twin, std::string(twin.name))).next_round = never;
  note_disconnection();
  uses_.identities.note_twins(twin, false);
}

void Links::release_device(const Peer& device) {
  drop_waiting_events(device);
  note_connected(device, false);
  uses_.catalog.detach(device);
  uses_.sender.reset(device);
  if (device.policy.primary) uses_.peers.vacate_device(device);
}

void Links::note_replaced(const Peer& peer, std::uint64_t process) {
  if (process == 0) return;
  std::vector<std::uint64_t>& replaced = uses_.peers.edit(peer).replaced;
  if (replaced.size() == replaced_processes_max) replaced.erase(replaced.begin());
  replaced.push_back(process);
}

// ---- Epochs ----

void Links::end_epoch(const Peer& peer) {
  for (OpenSpace* space : uses_.catalog.spaces_of(peer))
    machine::on_epoch_end(space->replica, peer, counters());
  uses_.peers.wake(peer);
  Peer& link = uses_.peers.edit(peer);
  link.sync = {};
  ++link.epoch;
}

void Links::restart_epoch(const Peer& peer) {
  end_epoch(peer);
  if (peer.incarnation == 0) return;
  for (const auto& space : uses_.catalog.all()) machine::on_new_process(space->replica, peer);
}

// These came from a process that no longer counts, so no report may ever include them.
void Links::drop_waiting_events(const Peer& peer) {
  for (OpenSpace* space : uses_.catalog.spaces_of(peer))
    space->replica.waiting.drop_from(peer.slot);
}

void Links::confirm(const Peer& peer, std::uint64_t process) {
  if (peer.incarnation == process) return;
  Peer& link = uses_.peers.edit(peer);
  if (peer.incarnation != 0) {
    end_epoch(peer);
    link.alive = false;
  }
  note_replaced(peer, std::exchange(link.incarnation, process));
  link.confirmed_at = now();
  link.device.report = {};
  uses_.sender.reset(peer);
  if (!peer.policy.trusted) {
    uses_.waker.wake_shared(peer);
    uses_.catalog.attach(peer);
  }
  for (OpenSpace* space : uses_.catalog.spaces_of(peer))
    machine::on_new_process(space->replica, peer);
  drop_waiting_events(peer);
}

void Links::shut_out(const Peer& peer) {
  uses_.peers.edit(peer).challenge = 0;
  if (peer.incarnation == 0) return;
  if (!peer.policy.primary) return release_twin(peer);
  end_epoch(peer);
  uses_.peers.edit(peer).incarnation = 0;
}

void Links::close(const Peer& peer) {
  Peer& link = uses_.peers.edit(peer);
  link.next_round = never;
  if (!peer.policy.primary) return release_twin(peer);
  if (!peer.policy.trusted) uses_.catalog.note_parting(peer);
  link.alive = link.configured = false;
  end_epoch(peer);
  link.incarnation = link.challenge = 0;
  link.challenged_at = Micros{-1};
  if (!peer.policy.trusted) release_device(peer);
}

// ---- Reachability ----

void Links::note_connected(const Peer& device, bool is_connected) {
  Peer::Device& state = uses_.peers.edit(device).device;
  if (std::exchange(state.is_connected, is_connected) == is_connected) return;
  is_connected ? ++uses_.peers.connected_devices : --uses_.peers.connected_devices;
  state.synced_at = now();
  if (device.policy.dependent && device.policy.primary)
    uses_.devices.note_link(device.name, is_connected);
}

void Links::note_disconnection() {
  if (std::ranges::none_of(uses_.peers.all(), &Peer::alive)) uses_.peers.connected_since = never;
}

void Links::note_heard(const Peer& peer) {
  PeerTable& peers = uses_.peers;
  Peer& link = peers.edit(peer);
  link.last_heard = now();
  if (peer.alive) return;
  link.alive = link.was_alive = link.belongs = true;
  link.alive_since = now();
  link.refusal.clear();
  if (peer.policy.trusted) {
    peers.connected_since = std::min(peers.connected_since, now());
  } else {
    note_connected(peer, true);
  }
  uses_.sender.schedule(peer);
  if (peer.policy.primary) {
    notice(Notice::Kind::peer_up, "", peer.name, "");
    // A twin was told that the name is no longer in use when this process, or its predecessor,
    // left.
    if (peers.processes_named_as(peer) > 1) uses_.identities.note_twins(peer, true);
  }
  uses_.anti_entropy.restart(peer);
  for (OpenSpace* space : uses_.catalog.spaces_of(peer))
    uses_.driver.run_when_free(*space, machine::on_peer_up, peer);
}

void Links::doubt(const Peer& peer) {
  if (peer.is_asked()) uses_.peers.sync_by(peer, now());  // its connection may have just opened
  if (!peer.idle.is_idle()) return;
  uses_.peers.wake(peer);
  uses_.hellos.challenge(peer);
}

bool Links::time_out(const Peer& peer) {
  if (unreachable_at(peer) > now()) return false;
  Peer& link = uses_.peers.edit(peer);
  link.alive = false;
  uses_.peers.wake(peer);
  link.flow.out.drop_unresumable();
  note_disconnection();
  if (!peer.policy.primary) {
    release_twin(peer);
    return false;
  }
  if (!uses_.peers.twins().empty()) uses_.identities.note_twins(peer, false);
  const auto silence =
      std::chrono::duration_cast<std::chrono::milliseconds>(now() - peer.last_heard);
  notice(Notice::Kind::peer_down, "", peer.name,
         "no message received for " + std::to_string(silence.count()) + " ms");
  if (peer.policy.trusted) {  // its replica ids may be retired, unless it is a member
    const auto review = [](Step& step, const Peer& /*peer*/) {
      schedule::retirement(step);
      schedule::collection(step);
    };
    for (const auto& space : uses_.catalog.all()) uses_.driver.run_when_free(*space, review, peer);
  }
  return true;
}

// ---- Periodic traffic ----

void Links::start_round(const Peer& peer) {
  Peer& link = uses_.peers.edit(peer);
  const Micros interval = options().exchange_interval;
  const Micros jitter(context().random.below(interval.count() / 5 + 1));
  link.next_round = now() + std::max(Micros{1}, interval - interval / 10 + jitter);
  if (peer.alive) {
    link.sync.paused_until = now() + peer.flow.pause_between_rounds();
    uses_.identities.settle_cluster();
    if (options().badge && !peer.identity.is_introduced) uses_.hellos.challenge(peer);
    return uses_.anti_entropy.send_summary(peer);
  }
  if (peer.policy.trusted && uses_.peers.is_away(&peer)) {
    const auto review = [](Step& step, const Peer& /*peer*/) { schedule::collection(step); };
    for (const auto& space : uses_.catalog.all()) uses_.driver.run_when_free(*space, review, peer);
  }
  if (!peer.configured && !peer.is_asked()) {
    link.next_round = never;
    return;
  }
  // At first, it may still be connecting. Later, a new connection starts a round through doubt().
  constexpr int eager_intervals = 4;
  if (peer.is(Standing::candidate) &&
      now() - peer.overlay.candidate_since < eager_intervals * interval) {
    link.next_round = now() + interval / 5;
  }
  uses_.hellos.challenge(peer);
}

void Links::tick(const Peer& peer) {
  if (peer.idle.is_idle()) {
    if (peer.idle.overdue_at(options().exchange_interval) <= now()) return doubt(peer);
    if (peer.idle.speak_at() <= now()) start_round(peer);
    return;
  }
  if (probe_at(peer) <= now()) uses_.hellos.challenge(peer);
  if (peer.next_round > now()) return;
  // A pause can last for minutes. If it outlived the congestion, the peer would hear nothing.
  Peer& link = uses_.peers.edit(peer);
  Micros& paused_until = link.sync.paused_until;
  paused_until = std::min(paused_until, now() + peer.flow.pause_between_rounds());
  if (!peer.alive || paused_until <= now()) return start_round(peer);
  link.next_round = std::min(paused_until, now() + options().exchange_interval);
}

Micros Links::unreachable_at(const Peer& peer) const {
  return peer.alive && !peer.idle.is_idle()
             ? uses_.peers.silent_since(peer) + options().peer_timeout
             : never;
}

// An overlay asks a silent neighbour once before it suspects it.
Micros Links::probe_at(const Peer& peer) const {
  if (!options().overlay || !peer.alive) return never;
  const Micros since = uses_.peers.silent_since(peer);
  return peer.challenged_at >= since ? never : since + options().peer_timeout / 2;
}

Micros Links::deadline(const Peer& peer) const {
  if (uses_.peers.is_vacant(peer)) return never;
  const Micros of_rounds =
      peer.idle.is_idle()
          ? std::min(peer.idle.speak_at(), peer.idle.overdue_at(options().exchange_interval))
          : std::min({peer.next_round, probe_at(peer), unreachable_at(peer)});
  return std::min(of_rounds, peer.flow.out.deadline());
}

}  // namespace rejoin::node
