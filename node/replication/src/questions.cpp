// What a core tells about itself.
#include <algorithm>

#include "core_impl.h"
#include "membership/member_entry.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/hosting.h"

namespace rejoin::node {

const CoreCounters& Core::counters() const { return impl_->context.counters; }
const CoreOptions& Core::options() const { return impl_->context.options; }
const std::optional<Badge>& Core::badge() const { return options().badge; }

// ---- Spaces ----

bool Core::has_space(const std::string& name) const { return impl_->spaces.find(name) != nullptr; }

std::vector<std::string> Core::spaces() const {
  std::vector<std::string> names;
  for (const auto& [name, space] : impl_->spaces.by_name()) names.push_back(name);
  return names;
}

std::optional<SpaceOptions> Core::space_options(const std::string& space) const {
  const SpaceReplica* open = impl_->spaces.find(space);
  if (!open) return std::nullopt;
  return SpaceOptions{open->durable, open->history};
}

std::map<std::string, std::vector<std::string>> Core::spaces_elsewhere() const {
  return impl_->interest.carriers();
}

const Document& Core::document(const std::string& space) const {
  if (const SpaceReplica* replica = impl_->spaces.find(space)) return replica->document;
  REJOIN_ASSERT(impl_->spaces.was_removed(space));
  return impl_->removed_document;
}

bool Core::is_deleted(const std::string& name) const { return impl_->spaces.is_deleted(name); }

Status Core::check_available(const std::string& name) const {
  return impl_->spaces.check_available(name);
}

bool Core::is_repairing(const std::string& name) const {
  const SpaceReplica* space = impl_->spaces.find(name);
  return space != nullptr && impl_->copies.is_repairing(*space);
}

bool Core::shows(const std::string& space, const Clock& token) const {
  return document(space).includes(token);
}

bool Core::keeps_replica_id(const std::string& space) const {
  const SpaceReplica* replica = impl_->spaces.find(space);
  return replica != nullptr && impl_->own_ids.keeps(*replica);
}

SpaceStatus Core::status(const std::string& space, Now now) const {
  const SpaceReplica* replica = impl_->spaces.find(space);
  const Document& document = this->document(space);
  SpaceStatus status;
  status.name = space;
  if (!replica) return status;
  status.durable = replica->durable;
  status.replica = document.self();
  status.clock = document.clock();
  status.durable_clock = replica->durable_part();
  status.hash = document.hash();
  status.cells = document.cell_count();
  status.touches = document.touch_count();
  status.waiting_events = replica->waiting.count();
  const std::vector<ClockFlaw> clocks = wrong_clocks(now);
  const std::vector<const Peer*> no_devices;  // a hub lists them in devices()
  for (const Peer& peer : Audience(impl_->peers.all(), grant() ? replica->devices : no_devices)) {
    const bool belongs = peer.belongs && !impl_->membership.has_overlay();
    const bool has_hub = grant() && impl_->peers.together_since() != never;
    const bool is_sought = impl_->membership.entries().size() <= 1 && !has_hub &&
                           std::ranges::count(options().peers, peer.name) > 0;
    // A leaf that no hub accepts shows their reasons.
    const bool is_refusing = impl_->membership.has_overlay() &&
                             impl_->peers.together_since() == never &&
                             !impl_->identities.trouble_with(peer, now).empty();
    if (!peer.configured && !peer.alive && !belongs && !is_sought && !is_refusing) continue;
    if (peer.is_twin) continue;
    PeerStatus there;
    there.name = peer.name;
    there.alive = peer.alive;
    there.idle = impl_->idle.is_idle(peer);
    const Micros silent_since = impl_->idle.silent_since(peer);
    if (peer.heard && !there.idle && now.monotonic > silent_since) {
      there.silent_millis = static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(now.monotonic - silent_since)
              .count());
    }
    if (const Holding* holding = impl_->holdings.find(*replica, peer)) {
      there.applied = holding->applied();
      there.durable = holding->durable();
      there.carries = !holding->lacks();
      there.replica = holding->writes_as();
    }
    const auto clock = std::ranges::find(clocks, peer.name, &ClockFlaw::node);
    there.trouble = clock != clocks.end() ? clock->what : impl_->identities.trouble_with(peer, now);
    if (grant() && !impl_->visibility.find_for(peer, space)) {
      there.carries = false;
      if (peer.alive) there.trouble = "its [[devices]] rule does not include this space";
    }
    if (impl_->rebases.awaits_hubs(*replica, peer)) {
      there.trouble = peer.is_device
                          ? "offline writes wait until it has caught up with the hubs"
                          : "offline writes wait until it has caught up with all other hubs";
    }
    there.lag = document.clock().distance_beyond(there.applied);
    status.peers.push_back(std::move(there));
  }
  return status;
}

// ---- Who has what ----

bool Core::durable_here(const std::string& space, const Dot& dot) const {
  const SpaceReplica* replica = impl_->spaces.find(space);
  return replica && impl_->log.is_durable(*replica, dot);
}

bool Core::durable_here(const std::string& space, const Clock& writes) const {
  return std::ranges::all_of(writes, [&](const auto& entry) {
    return durable_here(space, Dot{entry.first, entry.second});
  });
}

std::vector<std::string> Core::durable_at(const std::string& space, const Dot& dot) const {
  std::vector<std::string> names;
  const SpaceReplica* replica = impl_->spaces.find(space);
  if (!replica) return names;
  const bool retired = replica->document.retired().includes(dot);
  for (const Peer& peer : impl_->peers.all()) {
    const Holding* holding = impl_->holdings.find(*replica, peer);
    if (!holding || peer.is_twin) continue;
    const Clock& kept = holding->durable();
    if (retired ? !holding->may_lack_retired() : kept.includes(dot)) names.push_back(peer.name);
  }
  return names;
}

std::vector<std::string> Core::durable_at(const std::string& space, const Clock& writes) const {
  std::vector<std::string> names;
  const SpaceReplica* open = impl_->spaces.find(space);
  for (const Peer& peer : impl_->peers.all()) {
    // An empty clock is durable at the peers whose state is known at all.
    const Holding* holding = open ? impl_->holdings.find(*open, peer) : nullptr;
    const bool is_known = !writes.empty() || (holding && holding->is_known());
    if (!peer.is_twin && is_known) names.push_back(peer.name);
  }
  for (const auto& [replica, sequence] : writes) {
    const std::vector<std::string> holders = durable_at(space, Dot{replica, sequence});
    std::erase_if(names, [&](const std::string& name) {
      return std::ranges::find(holders, name) == holders.end();
    });
  }
  return names;
}

// ---- Peers and members ----

std::vector<std::string> Core::heard(const std::string& space) const {
  const SpaceReplica* replica = impl_->spaces.find(space);
  std::vector<const Peer*> heard;
  for (const Peer& peer : impl_->peers.all()) {
    const bool is_known = replica && !peer.is_twin && impl_->holdings.find(*replica, peer);
    if (peer.alive && is_known && impl_->visibility.hears(peer, *replica)) heard.push_back(&peer);
  }
  std::ranges::stable_sort(heard, std::ranges::greater{}, &Peer::last_heard);
  std::vector<std::string> names;
  for (const Peer* peer : heard) names.push_back(peer->name);
  return names;
}

bool Core::is_in_doubt(const std::string& name) const {
  const Peer* peer = impl_->peers.find(name);
  return peer && impl_->idle.is_in_doubt(*peer);
}

std::vector<MemberStatus> Core::members() const {
  std::vector<MemberStatus> members;
  for (const auto& [name, text] : impl_->membership.entries()) {
    const MemberEntry entry(text);
    const Peer* peer = impl_->peers.find(name);
    const bool is_neighbour = peer && impl_->neighbours.standing(*peer) == Standing::neighbour;
    members.push_back({name, std::string(entry.endpoint), std::string(entry.region), entry.leaf,
                       is_neighbour, impl_->membership.life_of(name)});
    if (impl_->membership.has_overlay() || name == options().name) continue;
    MemberStatus& member = members.back();
    member.neighbour = member.is_watched =
        peer && (peer->alive || peer->configured || peer->belongs);
    if (member.is_watched && !peer->alive) member.life = Life::dead;
  }
  for (std::string& name : impl_->absences.given_up()) {
    const auto place = std::ranges::lower_bound(members, name, {}, &MemberStatus::name);
    members.insert(place, {std::move(name), "", "", true, false, Life::dead});
  }
  return members;
}

std::vector<AffinityCandidate> Core::affinity_candidates() const {
  std::vector<AffinityCandidate> candidates;
  if (impl_->membership.has_overlay()) {
    for (const auto& [name, text] : impl_->membership.entries()) {
      const MemberEntry entry(text);
      if (entry.leaf) continue;
      const bool is_alive = impl_->membership.life_of(name) == Life::alive;
      candidates.push_back({name, std::string(entry.region), is_alive});
    }
    return candidates;
  }
  candidates.push_back({options().name, "", true});
  for (const Peer& peer : impl_->peers.all()) {
    if (!peer.is_twin) candidates.push_back({peer.name, "", peer.alive});
  }
  return candidates;
}

std::vector<std::string> Core::neighbours() const {
  std::vector<std::string> names;
  for (const Peer& peer : impl_->peers.all()) {
    if (peer.configured && !peer.is_twin &&
        impl_->neighbours.standing(peer) == Standing::neighbour) {
      names.push_back(peer.name);
    }
  }
  return names;
}

std::vector<ClockFlaw> Core::wrong_clocks(Now now) const { return impl_->clocks.wrong(now); }

std::vector<std::string> Core::repaired_clocks(Now now) const {
  return impl_->clocks.repaired(now);
}

std::uint64_t Core::trusted_millis(Now now) const { return impl_->timekeeper.at(now).millis(); }

std::optional<ClockFlaw> Core::doubted_clock(Now now) const {
  return impl_->timekeeper.at(now).describe(options().name, impl_->timekeeper.has_peers());
}

std::vector<std::string> Core::peer_problems(Now now) const {
  std::vector<std::string> problems = impl_->identities.duplicate_names();
  if (std::string limit = impl_->neighbours.leaf_limit_problem(now); !limit.empty()) {
    problems.push_back(std::move(limit));
  }
  std::ranges::move(impl_->identities.refused_clusters(now), std::back_inserter(problems));
  for (const std::string& member : impl_->collection.blockers()) {
    problems.push_back("garbage collection and expiry have been blocked by '" + member +
                       "' for longer than member_away_after_ms; start it, or remove it with "
                       "`rejoin members --remove " +
                       member + "`");
  }
  for (const auto& space : impl_->spaces.all()) {
    const Document& document = space->document;
    const auto is_own = [&](const auto& entry) { return entry.first.is_kin_of(document.self()); };
    const auto lacks_own = [&](const Peer& hub) {
      const Holding* holding = impl_->holdings.find(*space, hub);
      return hub.alive && holding && !holding->writes_as().is_nil() &&
             std::ranges::any_of(holding->applied().lacks_of(document.clock()), is_own);
    };
    if (!impl_->visibility.is_read_only(*space) ||
        std::ranges::none_of(impl_->peers.all(), lacks_own))
      continue;
    problems.push_back(
        "the space '" + space->name +
        "' is read-only on this device, but has local writes from before that; allow "
        "them in the hub's rule, or discard them with `rejoin space drop`");
  }
  return problems;
}

std::vector<std::string> Core::earlier_peers() const {
  std::vector<std::string> names;
  for (const Peer& peer : impl_->peers.all()) {
    if (peer.is_of_first_release) names.push_back(peer.name);
  }
  return names;
}

std::vector<std::string> Core::members_stalled_by_sorted_sets() const {
  const auto has_one = [](const auto& space) { return had_sorted_set(space->document); };
  if (std::ranges::none_of(impl_->spaces.all(), has_one)) return {};
  const std::set<std::string> names = impl_->commits.earlier_members();
  return {names.begin(), names.end()};
}

std::map<std::string, std::size_t> Core::room_wanted() const { return impl_->room.wanted(); }

// ---- Devices ----

const DeviceRecords& Core::device_records() const { return impl_->registry.records(); }
std::vector<DeviceStatus> Core::devices(Now now) const { return impl_->registry.status(now); }
std::uint64_t Core::keys_version() const { return impl_->context.keys_version; }

const Grant* Core::grant() const {
  const std::optional<Grant>& grant = impl_->context.grant;
  return grant ? &*grant : nullptr;
}

std::vector<std::string> Core::hubs() const {
  std::vector<std::string> names;
  for (const auto& [name, entry] : impl_->membership.entries()) {
    if (MemberEntry(entry).device_patience().count() > 0) names.push_back(name);
  }
  return names;
}

bool Core::is_read_only(const std::string& space) const {
  const SpaceReplica* replica = impl_->spaces.find(space);
  return replica != nullptr && impl_->visibility.is_read_only(*replica);
}

// ---- For tests ----

std::size_t Core::buffered_bytes() const {
  std::size_t bytes = impl_->sender.buffered_bytes() + impl_->transfers.incoming_bytes() +
                      impl_->loads.held_bytes();
  for (const auto& space : impl_->spaces.all()) bytes += space->waiting.bytes();
  return bytes;
}

Status Core::check_invariants() const {
  const auto broken = [](const SpaceReplica& space, const char* what) {
    return make_error(ErrorCode::corrupt, what, space.name);
  };
  for (const auto& space : impl_->spaces.all()) {
    if (Status status = space->document.check_invariants(); !status.ok()) return status;
    const Position last_gate = space->name == local_space ? space->gate() : impl_->log.last_gate();
    if (const char* wrong = space->check(last_gate)) return broken(*space, wrong);
    if (space->waiting.bytes() > options().waiting_bytes_max) {
      return broken(*space, "too many events are waiting for dependencies");
    }
    if (space->recent.bytes() > options().recent_bytes_max &&
        space->recent.end_number() - space->recent.begin_number() > 1) {
      return broken(*space, "too many recent events are kept");
    }
    for (const Peer& peer : impl_->peers.all()) {
      const Holding* holding = impl_->holdings.find(*space, peer);
      if (holding && !holding->applied().includes(holding->durable())) {
        return broken(*space, "a peer is recorded with more durable writes than applied writes");
      }
    }
  }
  if (!impl_->log.is_sound()) {
    return make_error(ErrorCode::corrupt,
                      "the positions of the durability barrier are out of order");
  }
  if (impl_->transfers.incoming_bytes() > options().incoming_transfer_bytes_max) {
    return make_error(ErrorCode::corrupt, "incoming transfers take too much memory");
  }
  if (impl_->sender.gated_bytes() > options().gated_bytes_max) {
    return make_error(ErrorCode::corrupt, "too many messages are waiting for the disk");
  }
  return {};
}

}  // namespace rejoin::node
