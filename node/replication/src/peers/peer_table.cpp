#include "peers/peer_table.h"

#include <algorithm>
#include <utility>

namespace rejoin::node {

namespace {
// An overlay reuses the slots of former neighbours once it has this many.
constexpr std::size_t slots_kept = mesh_members_max;
constexpr std::size_t dialling_members_max = 4096;  // that do not count as strangers
constexpr std::size_t limits_per_device_max = 16;
}  // namespace

// ---- Lookup ----

const Peer* PeerTable::find(const std::string& name) const {
  const auto found = slots_.find(name);
  return found == slots_.end() ? nullptr : &at(found->second);
}

const Peer* PeerTable::find(const std::string& name, std::uint64_t process) const {
  const auto twin = twins_.find(process);
  if (twin != twins_.end() && at(twin->second).name == name) return &at(twin->second);
  return find(name);
}

Peer& PeerTable::edit(const Peer& peer) {
  const bool is_listed = !edited_devices_.empty() && edited_devices_.back() == peer.slot;
  if (peer.slot >= first_device_slot && !is_listed) edited_devices_.push_back(peer.slot);
  return const_cast<Peer&>(peer);
}

std::vector<Slot> PeerTable::take_edited_devices() const {
  return std::exchange(edited_devices_, {});
}

// ---- Slots ----

Peer& PeerTable::new_slot(bool is_restricted, bool is_twin) {
  std::deque<Peer>& peers = is_restricted ? untrusted_ : trusted_;
  Peer& peer = peers.emplace_back();
  peer.slot = (is_restricted ? first_device_slot : 0) + static_cast<Slot>(peers.size() - 1);
  peer.facts = {.is_restricted = is_restricted, .is_twin = is_twin};
  return peer;
}

const Peer& PeerTable::reuse(const Peer& peer, const std::string& name) {
  Peer fresh;
  fresh.name = name;
  fresh.slot = peer.slot;
  fresh.epoch = peer.epoch + 1;
  fresh.facts = {.is_restricted = peer.facts.is_restricted,
                 .is_twin = peer.facts.is_twin,
                 .is_member = !members_.has_overlay() || members_.is_member(name),
                 .alias = index_.alias_of(name)};
  fresh.policy = link_policy(*this, members_, name, fresh.facts);
  fresh.overlay.standing = members_.has_overlay() ? Standing::none : Standing::neighbour;
  fresh.flow.pace = Pace(options().link_bytes_per_second);
  fresh.next_round = now();
  if (!fresh.policy.trusted) fresh.limiter = RateLimiter(limits_per_device_max);
  if (fresh.policy.primary) {
    slots_.erase(peer.name);
    slots_.emplace(name, peer.slot);
  }
  return edit(peer) = std::move(fresh);
}

void PeerTable::update_policy(const Peer& peer) {
  edit(peer).facts.alias = index_.alias_of(peer.name);
  edit(peer).policy = link_policy(*this, members_, peer.name, peer.facts);
}

const Peer& PeerTable::add(const std::string& name, bool configured) {
  if (index_.is_restricted(name)) return add_device(name);
  if (members_.has_overlay() && trusted_.size() >= slots_kept) {
    const Peer* oldest = nullptr;
    for (const Peer& peer : trusted_) {
      const bool is_silent = now() - peer.last_message >= options().peer_timeout;
      if (!peer.is(Standing::none) || !is_silent || peer.facts.is_twin) continue;
      if (!oldest || peer.last_message < oldest->last_message) oldest = &peer;
    }
    if (oldest) return reuse(*oldest, name);
  }
  Peer& peer = edit(reuse(new_slot(false, false), name));
  peer.configured = configured;
  if (configured) context().options.peers.push_back(name);
  return peer;
}

const Peer& PeerTable::add_device(const std::string& name) {
  for (auto slot = vacant_devices_.begin(); slot != vacant_devices_.end();) {
    const Peer& peer = at(*slot);
    if (is_vacant(peer) && now() - peer.last_message < options().peer_timeout) {
      ++slot;
      continue;
    }
    slot = vacant_devices_.erase(slot);
    if (is_vacant(peer)) return reuse(peer, name);
  }
  return reuse(new_slot(true, false), name);
}

const Peer* PeerTable::add_stranger(const std::string& name) {
  if (index_.is_restricted(name)) {
    const bool is_expected = !is_device() || own_grant().siblings.contains(name);
    return is_expected ? &add_device(name) : nullptr;
  }
  std::size_t strangers = 0;
  const Peer* oldest = nullptr;
  for (const Peer& peer : trusted_) {
    const bool has_dialled_in = !members_.has_overlay() && trusted_.size() < dialling_members_max &&
                                members_.entries.contains(peer.name);
    if (peer.configured || peer.is_asked() || has_dialled_in || peer.facts.is_twin) continue;
    ++strangers;
    if (!peer.alive && (!oldest || peer.last_message < oldest->last_message)) oldest = &peer;
  }
  if (strangers < options().strangers_max) return &add(name, false);
  if (!oldest) {
    if (limit("strangers", notice_interval)) {
      notice(Notice::Kind::rejected, "", name, "too many unknown nodes are contacting this node");
    }
    return nullptr;
  }
  // Many that arrive at once would otherwise displace each other before any has answered.
  const bool is_answering =
      oldest->challenge != 0 && now() - oldest->challenged_at < options().resend_after;
  return is_answering ? nullptr : &reuse(*oldest, name);
}

// ---- Other protocol versions ----

void PeerTable::note_other_protocol(const std::string& name) {
  constexpr std::size_t names_max = 1024;  // beyond which only members are recorded
  const Peer* peer = find(name);
  if (peer != nullptr && peer->alive) return;  // the message may be from its previous process
  if (other_protocols.size() < names_max || other_protocols.contains(name) ||
      members_.entries.contains(name) || members_.roster.place_of(name)) {
    other_protocols[name] = now();
  }
}

// In an overlay, an upgraded member may never contact this node again, and is just believed alive.
bool PeerTable::awaits_upgrade(const std::string& name) const {
  const auto refused = other_protocols.find(name);
  if (refused == other_protocols.end()) return false;
  return !members_.has_overlay() || members_.life_of(name) != Life::alive ||
         now() - refused->second < options().member_away_after;
}

// ---- Twins ----

// A process that was just confirmed is not alive until it has become a neighbour.
bool PeerTable::is_running(const Peer& peer) const {
  return peer.incarnation != 0 &&
         (peer.alive || now() - peer.confirmed_at < options().peer_timeout);
}

std::size_t PeerTable::processes_named_as(const Peer& peer) const {
  if (twins_.empty()) return 1;
  const Peer* first = find(peer.name);
  std::size_t count = first != nullptr && is_running(*first) ? 1 : 0;
  for (const auto& [process, slot] : twins_) {
    count += at(slot).name == peer.name && is_running(at(slot)) ? 1 : 0;
  }
  return count;
}

const Peer& PeerTable::twin_slot(const Peer& of) {
  const std::deque<Peer>& peers = of.facts.is_restricted ? untrusted_ : trusted_;
  const auto unused = std::ranges::find_if(
      peers, [&](const Peer& peer) { return peer.facts.is_twin && !is_running(peer); });
  return unused == peers.end() ? new_slot(of.facts.is_restricted, true) : *unused;
}

// ---- Timing ----

Micros PeerTable::backoff(const Peer& peer, int retries) const {
  const Micros first = resend_after(peer);
  // The round-trip estimate outlives the congestion that raised it. Without a limit, its multiples
  // would stall a transfer on a healthy link until the transfer times out.
  const Micros longest = std::max(first, options().transfer_timeout / 4);
  return std::min(first * (1 << std::min(retries, 5)), longest);
}

// In a large overlay a node has a dozen neighbours, and acknowledges every event to each of them.
// Waiting longer there lets one acknowledgement cover several events.
Micros PeerTable::announce_delay() const {
  return members_.has_full_mesh() ? options().relay_delay / 4 : options().relay_delay * 5 / 2;
}

Micros PeerTable::relay_wait(const Peer& peer) const {
  return announce_delay() + (options().relay_delay - options().relay_delay / 4) +
         2 * peer.round_trip.estimate();
}

Micros PeerTable::silent_for(const Peer* member) const {
  return now() - std::max(context().started_at, member ? silent_since(*member) : Micros{0});
}

void PeerTable::wake(const Peer& peer) {
  Peer& link = edit(peer);
  if (link.idle.is_idle()) link.next_round = now() + options().exchange_interval;
  link.idle.note_activity(now());
}

// Pieces also probe whether summaries have arrived. A message that they carry counts by itself.
void PeerTable::note_traffic(const Peer& peer, const transport::Body& body) {
  if (!std::holds_alternative<transport::Summary>(body) &&
      !std::holds_alternative<transport::Piece>(body) &&
      !std::holds_alternative<transport::PieceAck>(body)) {
    wake(peer);
  }
}

void PeerTable::sync_by(const Peer& peer, Micros when) {
  Peer& link = edit(peer);
  link.next_round = std::min(link.next_round, when);
  link.sync.paused_until = std::min(link.sync.paused_until, when);
}

// ---- Diagnostics ----

void PeerTable::note_flaw(const Peer& peer, std::string what) {
  edit(peer).flaw = std::move(what);
  edit(peer).flaw_at = now();
}

void PeerTable::deny(const Peer& peer, const std::string& what) {
  ++counters().messages_denied;
  note_flaw(peer, "denied " + what);
  if (peer.limit("denied", now(), std::chrono::minutes(1))) {
    notice(Notice::Kind::rejected, "", peer.name, "denied " + what);
  }
}

}  // namespace rejoin::node
