#include "fleet/devices.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "catch_up/exchange.h"
#include "fleet/permissions.h"
#include "fleet/registry.h"
#include "idle/idle_links.h"
#include "peers/holdings.h"
#include "peers/identities.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "space/log.h"
#include "space/spaces.h"

namespace rejoin::node {
namespace {

// A device that shares so many spaces with this node cannot make it open another.
constexpr std::size_t device_spaces_max = 64;
// What a replica id counts towards the size of a space: it is in the clocks of every link.
constexpr std::uint64_t replica_id_cost = 1024;

std::uint64_t bytes_of(const std::vector<EventPtr>& events) {
  std::uint64_t bytes = 0;
  for (const EventPtr& event : events) bytes += event->encoded().size() + replica_id_cost;
  return bytes;
}

template <class Body, class... Kinds>
constexpr bool is_one_of = (std::is_same_v<Body, Kinds> || ...);

}  // namespace

// ---- Permissions ----

bool Devices::is_device_name(const std::string& name) const {
  if (is_device()) return std::ranges::count(options().peers, name) == 0;
  return permissions_of(options().devices, name).has_value();
}

void Devices::on_add(const Peer& peer) {
  if (!peer.is_device) return;
  peers_[peer].permissions = permissions_of(options().devices, peer.name).value_or(Permissions());
}

bool Devices::may_read(const Peer& peer, std::string_view space) const {
  return is_device() ? may_write(peer, space) : peers_[peer].permissions.may_read(space);
}

bool Devices::may_write(const Peer& peer, std::string_view space) const {
  if (!is_device()) return peers_[peer].permissions.may_write(space);
  const Grant& grant = own_grant();
  const auto sibling = grant.siblings.find(peer.name);
  return sibling != grant.siblings.end() && grant.permissions.may_write(space) &&
         any_pattern_matches(sibling->second.write, space);
}

bool Devices::may_create(const Peer& peer, std::string_view space) const {
  const auto is_writable = [&](const SpaceReplica* open) { return may_write(peer, open->name); };
  return may_write(peer, space) &&
         std::cmp_less(std::ranges::count_if(spaces_of(peer), is_writable), device_spaces_max);
}

std::uint64_t Devices::space_bytes_max(const Peer& peer) const {
  return (is_device() ? own_grant().permissions : peers_[peer].permissions).space_bytes_max;
}

bool Devices::accepts(const Peer& peer, std::uint64_t process, const transport::Hello& hello) {
  const char* refusal = nullptr;
  if (is_device()) {
    return own_grant().siblings.contains(peer.name);  // a hub may have yet to name it
  }
  if (uses_.registry.is_revoked(peer.name)) {
    refusal = "' was revoked; enrol it again";
  } else if (!Registry::can_record(peer.name)) {  // it could not be revoked
    refusal = "' has a name with the reserved prefix \"rejoin.\"; rename it";
  } else if (!hello.self || !hello.self->terms.rebases) {
    refusal = "' matches a [[devices]] rule, so it must be a leaf of this release or a later one";
  }
  if (refusal == nullptr) return true;
  uses_.identities.reject(peer.name, process, ErrorCode::invalid_argument,
                          "the device '" + peer.name + refusal);
  return false;
}

bool Devices::admits(const Peer& peer, const transport::Body& body) {
  using namespace transport;
  return std::visit(
      [&]<class Body>(const Body& message) {
        if constexpr (is_one_of<Body, Summary, Digests, ClockReport, Ack, ChunkAck, SketchAnswer,
                                WantHistory, WantParts, PieceAck, Attachment>) {
          return true;
        } else if constexpr (is_one_of<Body, Events, History>) {
          return admits_write(peer, message.space, bytes_of(message.events));
        } else if constexpr (std::is_same_v<Body, Sketch>) {
          return admits_write(peer, message.space, 0);
        } else if constexpr (std::is_same_v<Body, Chunk>) {
          // A transfer is packed, so only a new measurement tells what it has added.
          const std::uint64_t most = space_bytes_max(peer);
          if (message.total_bytes > most) deny(peer, "a transfer beyond space_bytes_max");
          return message.total_bytes <= most && admits_write(peer, message.space, most);
        } else {
          bool is_allowed = false;
          if constexpr (std::is_same_v<Body, Piece>) {
            is_allowed = message.total_bytes <= space_bytes_max(peer);
          } else if constexpr (std::is_same_v<Body, Copy>) {
            is_allowed = message.kind <= Copy::Kind::check;
          }
          if (!is_allowed) deny(peer, std::string("a message of kind ") + kind_name(body));
          return is_allowed;
        }
      },
      body);
}

bool Devices::admits_write(const Peer& peer, const std::string& name, std::uint64_t bytes) {
  if (!may_write(peer, name)) {
    deny(peer, "a write to the space '" + name + "', which its rule does not allow");
    return false;
  }
  SpaceReplica* space = uses_.spaces.find(name);
  if (space == nullptr || take_room(*space, bytes, space_bytes_max(peer))) return true;
  deny(peer, "a write to the space '" + name + "', which has reached space_bytes_max");
  return false;
}

// Measuring can cost a look at every cell, so it waits until the admitted writes may have filled
// the space.
bool Devices::take_room(SpaceReplica& space, std::uint64_t bytes, std::uint64_t bytes_max) {
  Size& size = sizes_[space];
  const bool is_outdated = size.admitted > 0 || size.measure_at <= now();
  if (size.measured == 0 || (size.measured + size.admitted >= bytes_max && is_outdated)) {
    const Document& document = space.document;
    // The total of a paged document is that of its last checkpoint.
    const std::size_t logged = is_paged(document) ? uses_.log.log_bytes(space) : 0;
    size = {
        (is_paged(document) ? total_bytes(document) + logged : document.whole_bytes_estimate()) +
            replica_id_cost * document.clock().size() + sizeof(Dot) * document.retired().size(),
        0, now() + options().exchange_interval};
    if (logged > 0 && size.measured >= bytes_max) uses_.log.checkpoint(space);
  }
  if (size.measured >= bytes_max) return false;
  size.admitted += std::min(bytes, bytes_max);
  return true;
}

void Devices::deny(const Peer& peer, const std::string& what) {
  ++counters().messages_denied;
  uses_.identities.note_flaw(peer, "denied " + what);
  if (limit(peer, "denied", std::chrono::minutes(1))) {
    notice(Notice::Kind::rejected, "", peer.name, "denied " + what);
  }
}

// ---- Shared spaces ----

void Devices::attach(const Peer& peer) {
  detach(peer);
  peers_[peer].is_attached = true;
  const Permissions& own = is_device() ? own_grant().permissions : peers_[peer].permissions;
  // The spaces are sorted by name, so a pattern's fixed start narrows them down.
  const auto& open = uses_.spaces.by_name();
  for (const auto* patterns : {&own.write, &own.read}) {
    for (const std::string_view pattern : *patterns) {
      const std::string_view start = pattern.substr(0, pattern.find('*'));
      for (auto at = open.lower_bound(start); at != open.end() && at->first.starts_with(start);
           ++at) {
        share(peer, *at->second);
        if (start == pattern) break;
      }
    }
  }
}

void Devices::share(const Peer& peer, SpaceReplica& space) {
  std::vector<SpaceReplica*>& spaces = peers_[peer].spaces;
  if (!may_read(peer, space.name) || std::ranges::count(spaces, &space) > 0) return;
  spaces.push_back(&space);
  space.devices.push_back(&peer);
}

void Devices::detach(const Peer& peer) {
  State& state = peers_[peer];
  state.is_attached = false;
  for (SpaceReplica* space : std::exchange(state.spaces, {})) std::erase(space->devices, &peer);
}

void Devices::on_open(const SpaceReplica& opened) {
  SpaceReplica& space = uses_.spaces.at(opened.index);
  for (const Peer& peer : uses_.peers.devices()) {
    if (!peers_[peer].is_attached || !may_read(peer, space.name)) continue;
    share(peer, space);
    uses_.exchange.doubt_all(peer);
    uses_.idle.stir(peer);
  }
}

void Devices::on_close(const SpaceReplica& space) {
  for (const Peer* peer : space.devices) {
    std::erase(peers_[*peer].spaces, &space);
    uses_.idle.stir(*peer);
  }
}

// ---- Status ----

void Devices::note_introduction(const Peer& peer, const transport::Introduction& theirs) {
  peers_[peer].clock_error_millis =
      static_cast<std::int64_t>(theirs.clock - context_.now.wall_millis);
  if (!is_device() && !peer.is_twin) uses_.registry.note_contact(peer.name, theirs.terms.contact);
}

void Devices::note_connected(const Peer& peer, bool is_connected) {
  State& state = peers_[peer];
  if (std::exchange(state.is_connected, is_connected) == is_connected) return;
  connected_ = is_connected ? connected_ + 1 : connected_ - 1;
  state.synced_at = now();
  if (!is_device() && !peer.is_twin) uses_.registry.note_link(peer.name, is_connected);
}

std::uint64_t Devices::lag_of(const Peer& peer) const {
  std::uint64_t lag = 0;
  for (const SpaceReplica* space : spaces_of(peer)) {
    if (!uses_.visibility.hears(peer, *space)) continue;
    const Holding* holding = uses_.holdings.find(*space, peer);
    for (const auto& [id, last] : space->document.clock()) {
      lag += last - std::min(last, holding ? holding->applied().get(id) : 0);
    }
  }
  return lag;
}

void Devices::note_progress(const Peer& peer) {
  if (lag_of(peer) == 0) peers_[peer].synced_at = now();
}

DeviceStatus Devices::status_of(const Peer& peer, Now at) const {
  const State& state = peers_[peer];
  DeviceStatus status;
  status.name = peer.name;
  status.hub = options().name;
  status.lag = lag_of(peer);
  status.reason = uses_.identities.trouble_with(peer, at);
  const std::int64_t error = state.clock_error_millis / 1000;
  if (status.reason.empty() && std::chrono::seconds(std::abs(error)) > options().clock_ahead_max) {
    status.reason =
        "its clock is " + std::to_string(std::abs(error)) + (error > 0 ? " s ahead" : " s behind");
  }
  const Micros since =
      status.lag == 0 ? peer.alive_since : std::max(state.synced_at, uses_.idle.woke_at(peer));
  status.since_millis = at.wall_millis - static_cast<std::uint64_t>((at.monotonic - since) /
                                                                    std::chrono::milliseconds(1));
  if (status.reason.empty() && status.lag > 0) {
    const bool refuses = at.monotonic - since > options().transfer_timeout;
    const bool is_late = at.monotonic - since > options().exchange_interval;
    status.reason = is_late && uses_.idle.is_in_doubt(peer)
                        ? "it has not answered since the last write"
                    : refuses ? "it is connected, but does not take the data; check its health"
                              : "it is catching up";
  }
  status.state = status.reason.empty() ? DeviceStatus::State::synced : DeviceStatus::State::behind;
  return status;
}

}  // namespace rejoin::node
