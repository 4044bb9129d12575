#include "peers/peers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broadcast/broadcast.h"
#include "catch_up/exchange.h"
#include "fleet/devices.h"
#include "fleet/rebases.h"
#include "fleet/registry.h"
#include "fleet/uplink.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "garbage/retirement.h"
#include "idle/idle_links.h"
#include "membership/membership.h"
#include "membership/neighbours.h"
#include "peers/holdings.h"
#include "peers/identities.h"
#include "peers/wall_clocks.h"
#include "rejoin/crdt/codec.h"
#include "sending/sender.h"
#include "space/spaces.h"
#include "time/timekeeper.h"
#include "transfers/transfers.h"

namespace rejoin::node {

namespace {
// Of an overlay: how many places of peers there are before those of former ones are given away.
constexpr std::size_t peers_kept = mesh_members_max;
constexpr std::size_t peers_max = 4096;  // up to here members that dial in are no strangers
}  // namespace

Peers::Peers(Context& context, const Uses& uses) : Part(context), uses_(uses) {
  while (incarnation_ == 0) incarnation_ = context_.random.next();
}

const Peer* Peers::find(const std::string& name) const {
  const auto found = slots_.find(name);
  return found == slots_.end() ? nullptr : &at(found->second);
}

std::vector<SpaceReplica*> Peers::spaces_of(const Peer& peer) const {
  if (peer.is_device) return uses_.devices.spaces_of(peer);
  std::vector<SpaceReplica*> spaces;
  spaces.reserve(uses_.spaces.all().size());
  for (const auto& space : uses_.spaces.all()) spaces.push_back(space.get());
  return spaces;
}

// ---- Who there is ----

const Peer& Peers::add(const std::string& name, bool configured) {
  if (uses_.devices.is_device_name(name)) return add_device(name);
  if (uses_.membership.has_overlay() && all_.size() >= peers_kept) {
    Peer* oldest = nullptr;
    for (Peer& peer : all_) {
      const bool is_silent = now() - peer.last_message >= options().peer_timeout;
      if (uses_.neighbours.standing(peer) != Standing::none || !is_silent || peer.is_twin) continue;
      if (!oldest || peer.last_message < oldest->last_message) oldest = &peer;
    }
    if (oldest) return reuse(*oldest, name);
  }
  Peer& peer = new_slot(false);
  reuse(peer, name);
  peer.configured = configured;
  if (configured) context_.options.peers.push_back(name);
  return peer;
}

const Peer& Peers::add_device(const std::string& name) {
  for (auto slot = vacant_devices_.begin(); slot != vacant_devices_.end();) {
    const Peer& peer = at(*slot);
    if (is_dormant(peer) && now() - peer.last_message < options().peer_timeout) {
      ++slot;
      continue;
    }
    slot = vacant_devices_.erase(slot);
    if (is_dormant(peer)) return reuse(own(peer), name);
  }
  return reuse(new_slot(true), name);
}

void Peers::release_device(const Peer& peer) {
  for (SpaceReplica* space : spaces_of(peer)) space->waiting.drop_from(peer.slot);
  uses_.devices.note_connected(peer, false);
  uses_.devices.detach(peer);
  uses_.sender.begin_anew(peer);
  if (!peer.is_twin) vacant_devices_.insert(peer.slot);
}

Peer& Peers::new_slot(bool is_device) {
  if (is_device) {
    Peer& device = devices_.emplace_back();
    device.slot = Peer::first_device_slot + static_cast<std::uint32_t>(devices_.size() - 1);
    device.is_device = true;
    device.touched = &context_.touched_devices;
    return device;
  }
  Peer& peer = all_.emplace_back();
  peer.slot = static_cast<std::uint32_t>(all_.size() - 1);
  context_.peer_places = static_cast<std::uint32_t>(all_.size());
  return peer;
}

const Peer* Peers::find_or_add(const std::string& name, std::uint64_t process) {
  const Peer* known = find(name, process);
  if (known && known->is_twin) {
    const Peer* first = find(name);
    if (first && is_running(*first)) return known;
    release_twin(own(*known));  // so that it can take the name over
    known = first;
  }
  if (known) return known;
  if (uses_.devices.is_device_name(name)) {
    const bool is_expected = !is_device() || own_grant().siblings.contains(name);
    return is_expected ? &add_device(name) : nullptr;
  }
  std::size_t strangers = 0;
  Peer* oldest = nullptr;
  for (Peer& peer : all_) {
    const bool has_dialled_in = !uses_.membership.has_overlay() && all_.size() < peers_max &&
                                uses_.membership.entries().contains(peer.name);
    if (peer.configured || has_dialled_in || peer.is_twin) continue;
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
  // Many that come at once would push each other out before any has answered, for ever.
  const bool is_answering =
      oldest->challenge != 0 && now() - oldest->challenged_at < options().resend_after;
  return is_answering ? nullptr : &reuse(*oldest, name);
}

const Peer& Peers::reuse(Peer& peer, const std::string& name, bool is_twin) {
  if (!is_twin) slots_.erase(peer.name);
  Peer fresh;
  fresh.is_twin = is_twin;
  fresh.is_device = peer.is_device;
  fresh.touched = peer.touched;
  fresh.is_touched = peer.is_touched;
  fresh.name = name;
  fresh.slot = peer.slot;
  fresh.tenure = peer.tenure + 1;
  fresh.epoch = peer.epoch + 1;
  peer = std::move(fresh);
  if (!is_twin) slots_.emplace(name, peer.slot);
  context_.lifecycle.add(peer);
  return peer;
}

// ---- Which process is listened to ----

void Peers::send_hello(const Peer& peer, std::uint64_t process, transport::Hello hello) {
  if (options().badge) hello.self = uses_.identities.introduction_to(peer);
  if (options().takes_rebases) hello.self->terms = terms_for(peer);
  hello.takes_pieces = hello.takes_census = true;
  hello.level = static_cast<std::uint8_t>(options().protocol_level);
  hello.takes_copies = context_.paged.store != nullptr;
  hello.takes_attachments = options().takes_attachments;
  uses_.sender.send_to_stranger(peer.name, process, hello);
}

transport::Terms Peers::terms_for(const Peer& peer) const {
  if (is_rebasing_leaf()) return {.rebases = true, .contact = options().overlay->site_contact};
  const auto patience = std::chrono::ceil<std::chrono::milliseconds>(options().member_away_after);
  return {.patience_millis = static_cast<std::uint64_t>(patience.count()),
          .grant = peer.is_device ? uses_.registry.grant_for(peer.name).encoded() : ""};
}

void Peers::note_terms(const Peer& peer, const transport::Hello& hello) {
  if (!hello.self) return;
  uses_.timekeeper.note_peer_clock(peer, hello.self->clock);
  if (peer.is_device) {
    uses_.devices.note_introduction(peer, *hello.self);
  } else {
    uses_.uplink.note_grant(peer, hello.self->terms.grant);
  }
  uses_.rebases.note_introduction(peer, *hello.self);
}

std::uint64_t Peers::challenge_for(Peer& peer) {
  if (peer.challenge == 0) peer.challenged_at = now();
  while (peer.challenge == 0) peer.challenge = context_.random.next();
  return peer.challenge;
}

void Peers::challenge(const Peer& peer, std::uint64_t process) {
  send_hello(peer, peer.is_twin ? peer.incarnation : process,
             {.challenge = challenge_for(own(peer))});
  own(peer).challenged_at = now();
}

void Peers::challenge_in_time(const Peer& peer, std::uint64_t process) {
  if (peer.challenged_at < Micros{0} || now() - peer.challenged_at >= resend_after(peer)) {
    challenge(peer, process);
  }
}

// A device must get its current grant, even if its handshake has to be repeated for that.
void Peers::void_challenge(const Peer& peer) {
  if (peer.incarnation != 0 || peer.is_device) own(peer).challenge = 0;
}

void Peers::on_hello(const Peer& from, std::uint64_t sender, const transport::Hello& hello) {
  Identities& identities = uses_.identities;
  own(from).is_of_first_release = transport::level_of(hello) == transport::ProtocolLevel::unsupported;
  if (from.is_of_first_release) {
    return identities.reject(from.name, sender, ErrorCode::unsupported_version,
                             "'" + from.name + "' runs a release that is too old to replicate with '" +
                                 options().name + "'; upgrade it");
  }
  if (from.is_device && !uses_.devices.accepts(from, sender, hello)) return;
  // What a device says of disks and clusters has no effect, and its clock only in Timekeeper.
  const bool is_believed = hello.self && !from.is_device;
  if (is_believed && !identities.admits(from, sender, *hello.self)) return;
  const bool answered = hello.answer != 0 && (hello.answer == from.challenge);
  const bool is_new_twin = answered && runs_beside(from, sender);
  Peer& peer = own(is_new_twin ? add_twin(from, sender) : from);
  if (answered) {
    own(from).challenge = 0;
    peer.round_trip.sample(now() - from.challenged_at);
    identities.note_introduced(peer);
  }
  const bool is_trusted = answered || sender == peer.incarnation;
  if (is_believed) identities.note_store(peer, *hello.self, is_trusted || !peer.alive);
  if (options().badge && is_believed && is_trusted) identities.meet(peer, *hello.self);
  // The process that this one replaces may be a clone that is still running.
  const std::uint64_t replaced =
      is_running(peer) && peer.incarnation != sender ? peer.incarnation : 0;
  if (answered) confirm(peer, sender);
  if (answered && replaced != 0 && options().badge) challenge(peer, replaced);
  if (is_new_twin) identities.note_twins(peer, true);
  const bool confirmed = sender == peer.incarnation;
  if (hello.challenge != 0) {
    // The other side first learns who we are, and then hears the rest.
    send_hello(peer, sender,
               {.challenge = confirmed ? 0 : challenge_for(peer), .answer = hello.challenge});
  }
  if (!confirmed) return;
  note_terms(peer, hello);
  peer.level = transport::level_of(hello);
  peer.takes_copies = hello.takes_copies;
  peer.takes_attachments = hello.takes_attachments;
  if (uses_.neighbours.standing(peer) == Standing::candidate) uses_.neighbours.ask(peer);
  if (uses_.neighbours.standing(peer) == Standing::neighbour) heard(peer);
  if (is_believed) uses_.clocks.note(peer, hello.self->clock, answered);
}

void Peers::confirm(const Peer& which, std::uint64_t seen) {
  Peer& peer = own(which);
  if (peer.incarnation == seen) return;
  if (peer.incarnation != 0) {
    forget(peer);  // it may have lost anything
    peer.alive = false;
  }
  note_replaced(peer, std::exchange(peer.incarnation, seen));
  peer.confirmed_at = now();
  uses_.sender.begin_anew(peer);
  if (peer.is_device) uses_.devices.attach(peer);
  for (SpaceReplica* space : spaces_of(peer)) {
    uses_.holdings.expect_takeover(*space, peer);
    // What waits came from a process that no longer counts, and may never be in a report.
    space->waiting.drop_from(peer.slot);
  }
}

void Peers::forget(const Peer& peer) {
  context_.lifecycle.reset(peer);
  ++own(peer).epoch;
}

void Peers::leave(const Peer& which) {
  Peer& peer = own(which);
  if (peer.is_twin) return release_twin(peer);
  peer.alive = peer.configured = false;
  forget(peer);
  peer.incarnation = peer.challenge = 0;
  peer.challenged_at = Micros{-1};
  if (peer.is_device) release_device(peer);
}

void Peers::stop_listening(const Peer& which) {
  Peer& peer = own(which);
  peer.challenge = 0;
  if (peer.incarnation == 0) return;
  if (peer.is_twin) return release_twin(peer);
  forget(peer);
  peer.incarnation = 0;
}

// ---- Who is heard ----

void Peers::heard(const Peer& which) {
  Peer& peer = own(which);
  peer.last_heard = now();
  peer.heard = true;
  if (peer.alive) return;
  uses_.membership.greet(peer);
  peer.alive = true;
  peer.alive_since = now();
  peer.belongs = true;
  if (peer.is_device) {
    uses_.devices.note_connected(peer, true);
  } else {
    together_since_ = std::min(together_since_, now());
  }
  uses_.sender.let_flow(peer);
  uses_.identities.note_refusal(peer.name, "");
  if (!peer.is_twin) notice(Notice::Kind::peer_up, "", peer.name, "");
  // A twin was told that the name is no longer in use when this process, or its predecessor, left.
  const bool joins_twins = !peer.is_twin && processes_named_as(peer) > 1;
  if (joins_twins) uses_.identities.note_twins(peer, true);
  uses_.exchange.greet(peer);
  uses_.retirement.greet(peer);
  uses_.rebases.greet(peer);
  if (!peer.is_device) {
    for (const auto& space : uses_.spaces.all()) uses_.census.greet(*space, peer);
  }
  uses_.transfers.resume(peer);
}

void Peers::gone(Peer& peer) {
  peer.alive = false;
  uses_.idle.stir(peer);
  uses_.sender.cut(peer);
  uses_.broadcast.stop_measuring(peer);
  if (std::ranges::none_of(all_, &Peer::alive)) together_since_ = never;
  if (peer.is_twin) return release_twin(peer);
  if (has_twins()) uses_.identities.note_twins(peer, false);
  notice(Notice::Kind::peer_down, "", peer.name,
         "no message received for " +
             std::to_string(
                 std::chrono::duration_cast<std::chrono::milliseconds>(now() - peer.last_heard)
                     .count()) +
             " ms");
  if (peer.is_device) return uses_.neighbours.part(peer, true);
  // What it wrote under may be left out, if it is no member.
  for (const auto& space : uses_.spaces.all()) {
    uses_.retirement.look_soon(*space);
    uses_.collection.look_soon(*space);
  }
  uses_.neighbours.lost(peer);
}

void Peers::tick(const Peer& peer) {
  if (silent_at(peer) <= now()) gone(own(peer));
  if (probe_due(peer) <= now()) challenge(peer);
}

Micros Peers::probe_due(const Peer& peer) const {
  if (!uses_.membership.has_overlay() || !peer.alive) return never;
  const Micros since = uses_.idle.silent_since(peer);
  return peer.challenged_at >= since ? never : since + options().peer_timeout / 2;
}

Micros Peers::silent_at(const Peer& peer) const {
  return peer.alive ? uses_.idle.silent_since(peer) + options().peer_timeout : never;
}

Micros Peers::deadline(const Peer& peer) const {
  return std::min(probe_due(peer), silent_at(peer));
}

Micros Peers::silent_for(const Peer* member) const {
  return now() -
         std::max(context_.started_at, member ? uses_.idle.silent_since(*member) : Micros{0});
}

bool Peers::is_away(const Peer* member) const {
  return silent_for(member) >= options().member_away_after;
}

Micros Peers::backoff(const Peer& peer, int retries) const {
  const Micros first = resend_after(peer);
  // The round-trip estimate outlives the congestion that raised it. Without a limit, its multiples
  // would stall a transfer on a healthy link until the transfer times out.
  const Micros longest = std::max(first, options().transfer_timeout / 4);
  return std::min(first * (1 << std::min(retries, 5)), longest);
}

Result<const Peer*> Peers::find_copying(const std::string& name) const {
  const Peer* peer = find(name);
  if (peer == nullptr || !peer->alive || peer->is_device) {
    return make_error(ErrorCode::not_found, "'" + name + "' is not a connected peer of this node");
  }
  if (peer->takes_copies) return peer;
  return make_error(ErrorCode::unsupported_version,
                    "'" + name + "' has no store or runs an earlier release; name another peer");
}

}  // namespace rejoin::node
