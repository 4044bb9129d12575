#include "links/handshake.h"

#include <algorithm>

namespace rejoin::node {

namespace {
constexpr std::size_t twins_max = 4096;
constexpr std::size_t processes_per_device_max = 8;
}  // namespace

// Rejects the process, unless a hub may yet name it as a sibling.
bool Handshake::admits(const Peer& peer, std::uint64_t process, const transport::Hello& hello) {
  if (uses_.hellos.is_removed(peer.name)) {
    uses_.hellos.reject(peer.name, process, ErrorCode::invalid_argument,
                        uses_.hellos.describe_removal(peer.name));
    return false;
  }
  if (peer.policy.trusted)
    return !hello.self || uses_.identities.admits(peer, process, *hello.self);
  if (is_device()) return own_grant().siblings.contains(peer.name);
  std::string refusal;
  if (uses_.devices.is_revoked(peer.name)) {
    refusal = "' was revoked; enrol it again";
  } else if (!permissions_of(options().devices, peer.name)) {
    refusal = "' no longer matches a [[devices]] rule; to make it a member, restart the hub";
  } else if (!DeviceIndex::can_record(peer.name)) {  // it could not be revoked
    refusal = "' has a name with the reserved prefix \"rejoin.\"; rename it";
  } else if (!hello.self || !hello.self->terms.is_leaf) {
    refusal = "' matches a [[devices]] rule, so it must be a leaf";
  } else if (Status site = uses_.devices.check_site(options().devices, peer.name); !site) {
    refusal = "' has an ambiguous name: " + site.error().message;
  } else if (uses_.devices.may_lack_revocations) {
    refusal = "' must wait: '" + options().name + "' " + unconfirmed_restore_text;
  }
  if (refusal.empty()) return true;
  uses_.hellos.reject(peer.name, process, ErrorCode::invalid_argument,
                      "the device '" + peer.name + refusal);
  return false;
}

bool Handshake::runs_beside(const Peer& peer, std::uint64_t process) const {
  const PeerTable& peers = uses_.peers;
  if (!options().badge || process == peer.incarnation || !peers.is_running(peer)) return false;
  if (peers.twins().size() >= twins_max || peers.twins().contains(process)) return false;
  if (!peer.policy.trusted && peers.processes_named_as(peer) >= processes_per_device_max)
    return false;
  return std::ranges::count(peer.replaced, process) > 0 || peers.processes_named_as(peer) > 1;
}

Handshake::Outcome Handshake::on_hello(const Peer& from, std::uint64_t sender,
                                       const transport::Hello& hello) {
  PeerTable& peers = uses_.peers;
  if (!admits(from, sender, hello)) return {};
  const bool answered = hello.answer != 0 && (hello.answer == from.challenge);
  const bool is_new_twin = answered && runs_beside(from, sender);
  Peer& peer = peers.edit(is_new_twin ? uses_.links.add_twin(from, sender) : from);
  if (answered) {
    peers.edit(from).challenge = 0;
    peer.round_trip.sample(now() - from.challenged_at);
    peer.identity.is_introduced = true;
  }
  if (hello.self && peer.policy.trusted) {
    const bool is_current = answered || sender == peer.incarnation;
    uses_.identities.note_store(peer, *hello.self, is_current || !peer.alive);
    if (options().badge && is_current) uses_.identities.meet(peer, *hello.self);
  }
  if (answered) {
    // The process that this one replaces may be a clone that is still running.
    const std::uint64_t replaced =
        peers.is_running(peer) && peer.incarnation != sender ? peer.incarnation : 0;
    uses_.links.confirm(peer, sender);
    if (replaced != 0 && options().badge) uses_.hellos.challenge(peer, replaced);
  }
  if (is_new_twin) uses_.identities.note_twins(peer, true);
  if (hello.challenge != 0) uses_.hellos.answer(peer, sender, hello.challenge);
  if (sender != peer.incarnation) return {};
  learn(peer, hello);
  return {&peer, answered};
}

void Handshake::learn(const Peer& peer, const transport::Hello& hello) {
  Peer& link = uses_.peers.edit(peer);
  link.facts.takes_copies = hello.takes_copies;
  if (hello.self) link.facts.terms = {hello.self->terms.is_leaf, hello.self->terms.patience_millis};
  uses_.peers.update_policy(peer);
  if (!hello.self) return;

  uses_.timekeeper.note_peer_clock(peer, hello.self->clock);
  link.device.clock_error_millis = static_cast<std::int64_t>(hello.self->clock - wall_millis());
  if (peer.policy.dependent && peer.policy.primary) learn_from_device(peer, hello.self->terms);
}

void Handshake::learn_from_device(const Peer& device, const transport::Terms& terms) {
  uses_.devices.note_contact(device.name, terms.contact);
  DeviceReport& known = uses_.peers.edit(device).device.report;
  std::optional<DeviceReport> report = DeviceReport::decode(terms.report);
  if (report && report->version > known.version) known = *std::move(report);
  uses_.devices.note_holdings(device.name, known.version > 0 ? &known : nullptr);
}

}  // namespace rejoin::node
