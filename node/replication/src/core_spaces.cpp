// What a core reports about its spaces.
#include <algorithm>

#include "core_impl.h"
#include "replica/catch_up_status.h"
#include "replica/staleness.h"
#include "replica/writer.h"

namespace rejoin::node {

bool Core::has_space(const std::string& name) const { return impl_->catalog.has(name); }

std::optional<SpaceOptions> Core::space_options(const std::string& name) const {
  if (const OpenSpace* space = impl_->catalog.find(name))
    return SpaceOptions{space->replica.durable, space->replica.history};
  const Result<std::optional<DormantRow>> found = impl_->dormant.find(name);
  if (!found) return SpaceOptions{true, HistoryPolicy::none()};
  const std::optional<DormantRow>& row = *found;
  return row ? std::optional(SpaceOptions{true, row->history}) : std::nullopt;
}

std::map<std::string, std::vector<std::string>> Core::spaces_elsewhere() const {
  return impl_->opener.offers();
}

const Document& Core::document(const std::string& name) const {
  if (const OpenSpace* space = impl_->catalog.find(name)) return space->replica.document();
  REJOIN_ASSERT(impl_->catalog.was_removed(name));
  return impl_->removed_document;
}

bool Core::is_deleted(const std::string& name) const { return impl_->catalog.is_deleted(name); }

Status Core::check_available(const std::string& name) const {
  return impl_->catalog.check_available(name);
}

bool Core::is_repairing(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  return space != nullptr && !space->replica.copy.repair_from.empty();
}

bool Core::is_read_only(const std::string& name) const {
  return impl_->node.is_read_only(name) && has_space(name);
}

bool Core::shows(const std::string& space, const Clock& token) const {
  return document(space).includes(token);
}

bool Core::keeps_replica_id(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  return space != nullptr && writer::keeps_rights(space->replica);
}

std::map<std::string, std::size_t> Core::room_wanted() const {
  return impl_->context.room.wanted();
}

// ---- Status ----

bool Core::Impl::is_listed(const Peer& peer, Now now) const {
  if (!peer.policy.primary) return false;
  if (peer.configured || peer.alive || (peer.belongs && !members.has_overlay())) return true;
  const bool is_isolated = std::ranges::none_of(peers.all(), &Peer::alive);
  const bool is_sought = members.entries.size() <= 1 && (is_isolated || !context.grant) &&
                         context.hubs.contains(peer.name);
  // A leaf that no hub accepts shows their reasons.
  return is_sought ||
         (members.has_overlay() && is_isolated && !identities.trouble_with(peer, now).empty());
}

// A hub lists its devices in devices().
std::vector<std::reference_wrapper<const Peer>> Core::Impl::listed_peers(const Replica& replica,
                                                                         Now now) const {
  const std::span<const Slot> siblings(replica.devices.data(),
                                       context.grant ? replica.devices.size() : 0);
  std::vector<std::reference_wrapper<const Peer>> listed;
  for (const Peer& peer : PeerTable::Audience(peers, siblings)) {
    if (is_listed(peer, now)) listed.emplace_back(peer);
  }
  return listed;
}

PeerStatus Core::Impl::link_status(const Peer& peer, const std::vector<ClockFlaw>& flaws,
                                   Now now) const {
  PeerStatus status;
  status.name = peer.name;
  status.alive = peer.alive;
  status.idle = peer.idle.is_idle();
  if (const Micros silence = now.monotonic - peers.silent_since(peer);
      peer.was_alive && !status.idle && silence > Micros{0}) {
    status.silent_millis = static_cast<std::uint64_t>(silence / std::chrono::milliseconds(1));
  }
  const auto clock = std::ranges::find(flaws, peer.name, &ClockFlaw::node);
  status.trouble = clock != flaws.end() ? clock->what : identities.trouble_with(peer, now);
  return status;
}

PeerStatus Core::Impl::peer_status(OpenSpace& space, const Peer& peer,
                                   const std::vector<ClockFlaw>& flaws, Now now) const {
  const Replica& replica = space.replica;
  PeerStatus status = link_status(peer, flaws, now);
  if (const Progress* progress = replica.find(peer)) {
    status.applied = progress->applied();
    status.durable = progress->durable();
    status.carries = !progress->is(Progress::State::absent);
    status.replica = progress->writer;
  }
  status.lag = replica.clock().distance_beyond(status.applied);
  if (context.grant && !peer.policy.may_read(replica.name)) {
    status.carries = false;
    if (peer.alive) status.trouble = "its [[devices]] rule does not include this space";
  }
  return status;
}

SpaceStatus Core::status(const std::string& name, Now now) const {
  OpenSpace* space = impl_->catalog.find(name);
  if (!space) return impl_->dormant_status(name, now);
  const Replica& replica = space->replica;
  Replica::State state;
  replica.try_take();
  replica.describe(state);
  SpaceStatus status;
  status.name = name;
  status.durable = replica.durable;
  status.replica = state.writer;
  status.clock = std::move(state.clock);
  status.durable_clock = replica.durable_clock();
  status.hash = state.hash;
  status.cells = state.cells;
  status.touches = state.touches;
  status.waiting_events = replica.waiting.count();
  const std::vector<ClockFlaw> flaws = wrong_clocks(now);
  for (const Peer& peer : impl_->listed_peers(replica, now))
    status.peers.push_back(impl_->peer_status(*space, peer, flaws, now));
  status.catch_up = catch_up_status(replica, impl_->peers, now.monotonic);
  return status;
}

// ---- Where writes are durable ----

bool Core::durable_here(const std::string& name, const Dot& dot) const {
  const OpenSpace* space = impl_->catalog.find(name);
  return space && space->replica.is_durable(dot, impl_->log.durable());
}

bool Core::durable_here(const std::string& space, const Clock& writes) const {
  return std::ranges::all_of(writes, [&](const auto& entry) {
    return durable_here(space, Dot{entry.first, entry.second});
  });
}

std::vector<std::string> Core::durable_at(const std::string& space, const Dot& dot) const {
  return impl_->peers_where(space, [&](const Document& ours, const Progress& progress) {
    return progress.stores(dot, ours);
  });
}

// An empty clock is durable at the peers whose state is known at all.
std::vector<std::string> Core::durable_at(const std::string& space, const Clock& writes) const {
  return impl_->peers_where(space, [&](const Document& ours, const Progress& progress) {
    const auto is_stored = [&](const auto& entry) {
      return progress.stores({entry.first, entry.second}, ours);
    };
    return writes.empty() ? progress.is_known() : std::ranges::all_of(writes, is_stored);
  });
}

std::vector<std::string> Core::heard(const std::string& name) const {
  const OpenSpace* space = impl_->catalog.find(name);
  const auto row = space ? std::nullopt : impl_->dormant.find(name).value_or(std::nullopt);
  const auto reaches = [&](const Peer& peer) {
    if (space) return space->replica.find(peer) && space->replica.reaches(peer);
    return row && peer.alive && peer.policy.may_read(name) &&
           impl_->dormant.memo_of(*row, peer).copy != Progress::State::absent;
  };
  std::vector<const Peer*> heard;
  for (const Peer& peer : impl_->peers.all()) {
    if (peer.policy.primary && reaches(peer)) heard.push_back(&peer);
  }
  std::ranges::stable_sort(heard, std::ranges::greater{}, &Peer::last_heard);
  std::vector<std::string> names;
  names.reserve(heard.size());
  for (const Peer* peer : heard) names.push_back(peer->name);
  return names;
}

// ---- For tests ----

std::size_t Core::buffered_bytes() const {
  std::size_t bytes =
      impl_->sender.buffered_bytes() + impl_->slots.incoming_bytes() + impl_->loads.held_bytes();
  for (const auto& space : impl_->catalog.all()) bytes += space->replica.waiting.bytes();
  return bytes;
}

std::size_t Core::accounted_bytes() const {
  std::size_t bytes = buffered_bytes() + impl_->log.bytes() + impl_->catalog.logs.total();
  if (const CellCache* cells = cache()) bytes += cells->bytes;
  for (const auto& space : impl_->catalog.all()) bytes += space->replica.recent.bytes();
  return bytes + impl_->slots.outgoing_bytes();
}

Status Core::check_invariants() const {
  const auto broken = [](const char* what, const std::string& where = {}) {
    return make_error(ErrorCode::corrupt, what, where);
  };
  const BatchQueue& log = impl_->log;
  for (const auto& space : impl_->catalog.all()) {
    const Replica& replica = space->replica;
    if (Status status = replica.document().check_invariants(); !status.ok()) return status;
    if (const char* wrong = replica.check(log.barrier(), log.durable()))
      return broken(wrong, replica.name);
    if (replica.waiting.bytes() > options().waiting_bytes_max) {
      return broken("too many events are waiting for dependencies", replica.name);
    }
    if (replica.recent.bytes() > options().recent_bytes_max &&
        replica.recent.end_number() - replica.recent.begin_number() > 1) {
      return broken("too many recent events are kept", replica.name);
    }
    for (const Peer& peer : impl_->peers.all()) {
      const Progress* progress = replica.find(peer);
      if (progress && !progress->applied().includes(progress->durable())) {
        return broken("a peer is recorded with more durable writes than applied writes",
                      replica.name);
      }
    }
  }
  if (log.barrier() > log.next() || (log.barrier() == log.next() && !log.has_records())) {
    return broken("the positions of the durability barrier are out of order");
  }
  if (impl_->slots.incoming_bytes() > options().incoming_transfer_bytes_max)
    return broken("incoming transfers take too much memory");
  if (impl_->sender.held_bytes() > options().gated_bytes_max)
    return broken("too many messages are waiting for the disk");
  return {};
}

}  // namespace rejoin::node
