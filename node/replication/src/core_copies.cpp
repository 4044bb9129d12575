// A core's commands and queries about the copies of a space: dropping the local one, and finding
// spaces that have no other.
#include <algorithm>
#include <utility>

#include "core_impl.h"

namespace rejoin::node {

// ---- Dropping ----

void Core::use_history(MissingEvents missing) { impl_->removals.use_history(std::move(missing)); }

Status Core::drop_space(const std::string& name, const std::string& peer, Now now,
                        DropOptions drop) {
  return impl_->run(now, [&]() -> Status {
    const Result<OpenSpace*> space = impl_->wake(name);
    if (space) return impl_->removals.drop(**space, peer, drop);
    Error error = space.error();
    if (error.code != ErrorCode::corrupt) return error;
    if (!drop.discards) {
      error.message += "; to drop it although the peer may lack some of its writes, add --discard";
      return error;
    }
    REJOIN_TRY_ASSIGN(const std::optional<DormantRow> row, impl_->dormant.find(name));
    if (row) impl_->removals.discard(*row, false);
    return {};
  });
}

void Core::release_drop(const std::string& name, Now now) {
  impl_->run(now, [&] { impl_->removals.release_drop(name); });
}

std::string Core::cancel_drop(const std::string& name) {
  OpenSpace* space = impl_->catalog.find(name);
  return space != nullptr ? impl_->removals.cancel_drop(*space) : std::string();
}

// ---- Spaces without a second copy ----

namespace {

constexpr std::size_t unreplicated_rows_max = 64;  // that one call reads from the store

// These return since when the peers are known to lack a space, or `never` if one may have it.
Micros unreplicated_since(const Replica& replica, const std::vector<const Peer*>& peers) {
  Micros since = never;
  for (const Peer* peer : peers) {
    if (!replica.is_absent_at(*peer)) return never;
    since = std::min(since, replica.find(*peer)->round.absent_since);
  }
  return since;
}

Micros unreplicated_since(const DormantIndex& dormant, const DormantRow& row,
                          const std::vector<const Peer*>& peers) {
  Micros since = never;
  for (const Peer* peer : peers) {
    const suspension::PeerMemo memo = dormant.memo_of(row, *peer);
    if (memo.copy != Progress::State::absent) return never;
    // The row has no time if the peer reported the absence when the space was already dormant.
    since = std::min({since, memo.absent_since, std::max(row.changed_at, peer->alive_since)});
  }
  return since;
}

// The dormant spaces that all of the peers lack. It reads no row.
std::vector<SpaceRange> unreplicated_positions(const SpaceRange& range,
                                               const std::vector<const Peer*>& peers) {
  const auto absences = [](const Peer* peer) { return peer->sync.dormant_absent.sum().count; };
  const Peer* fullest = std::ranges::min(peers, {}, absences);
  std::vector<SpaceRange> positions;
  fullest->sync.dormant_absent.for_each(range, [&](const SpaceSet::Entry& entry) {
    const auto lacks = [&](const Peer* peer) { return peer->sync.dormant_absent.contains(entry); };
    if (positions.size() < unreplicated_rows_max && std::ranges::all_of(peers, lacks)) {
      positions.push_back({entry.position, SpaceRange::depth_max});
    }
  });
  return positions;
}

}  // namespace

// Neighbours suffice, because nodes that have a rare space seek each other (cluster/rare_spaces.h).
Result<std::vector<std::string>> Core::unreplicated_spaces(const SpaceRange& range, Micros grace,
                                                           Now now) const {
  std::vector<const Peer*> peers;
  for (const Peer& peer : impl_->peers.all()) {
    if (peer.alive && peer.policy.primary && peer.policy.scope != LinkPolicy::Scope::member_list) {
      peers.push_back(&peer);
    }
  }
  std::vector<std::string> names;
  if (peers.empty()) return names;
  const Micros latest = now.monotonic - grace;
  for (const auto& [position, space] : impl_->catalog.in(range)) {
    if (space->is_cataloged() && unreplicated_since(space->replica, peers) <= latest) {
      names.push_back(space->replica.name);
    }
  }
  for (const SpaceRange& position : unreplicated_positions(range, peers)) {
    REJOIN_TRY(impl_->dormant.for_each(position, [&](DormantRow& row) {
      if (unreplicated_since(impl_->dormant, row, peers) <= latest) names.push_back(row.name);
    }));
  }
  return names;
}

}  // namespace rejoin::node
