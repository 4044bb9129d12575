#include "catalog/range_walk.h"

#include <algorithm>
#include <utility>

#include "replica/peer_reports.h"

namespace rejoin::node {

namespace {

using Kind = transport::Range::Kind;

// A range with up to `digests_per_message` spaces divided by this is listed.
constexpr std::size_t listings_per_message = 16;
constexpr std::size_t requests_in_flight_max = 16;
constexpr std::size_t queued_spaces_max = 128;  // that wait for a report or a transfer slot

}  // namespace

// ---- Describing ----

Result<PartSums> RangeWalk::dormant_sums(const Peer& peer, const SpaceRange& range) const {
  REJOIN_TRY_ASSIGN(PartSums sums, uses_.dormant.sums(range));
  peer.sync.dormant_absent.for_each(range, [&](const SpaceSet::Entry& entry) {
    sums[range.part_of(entry.position)] -= {entry.part, 1};
  });
  return sums;
}

void RangeWalk::add_awake(const Peer& peer, const SpaceRange& range, PartSums& sums) {
  uses_.catalog.summary();
  for (const auto& [position, space] : uses_.catalog.in(range)) {
    if (space->replica.is_shared_with(peer))
      sums[range.part_of(position)] += {space->summary_part, 1};
  }
}

Result<std::vector<transport::SpaceDigest>> RangeWalk::dormant_digests(
    const Peer& peer, const SpaceRange& range) const {
  std::vector<transport::SpaceDigest> digests;
  REJOIN_TRY(uses_.dormant.for_each(range, [&](DormantRow& row) {
    if (peer.sync.dormant_absent.contains(row.entry())) return;
    digests.push_back({std::move(row.name), row.digest, row.state});
  }));
  return digests;
}

void RangeWalk::describe(const Peer& peer, const SpaceRange& range) {
  transport::Range message{range, Kind::sums};
  std::uint64_t count = 0;
  if (range.depth < SpaceRange::depth_max) {
    Result<PartSums> sums = dormant_sums(peer, range);
    if (!sums) return load_failed("", sums.error(), peer.name);
    add_awake(peer, range, *sums);
    for (const SpaceSum& sum : *sums) {
      message.sums.push_back(sum.hash);
      count += sum.count;
    }
  }
  if (count <= std::max<std::size_t>(1, options().digests_per_message / listings_per_message)) {
    auto digests = dormant_digests(peer, range);
    if (!digests) return load_failed("", digests.error(), peer.name);
    message = {range, Kind::digests, {}, *std::move(digests)};
    for (const auto& [position, space] : uses_.catalog.in(range)) {
      Replica& replica = space->replica;
      if (replica.is_shared_with(peer))
        message.digests.push_back({replica.name, replica.digest(), replica.hash()});
    }
    // Only names that were chosen to collide can exceed it.
    message.digests.resize(std::min(message.digests.size(), transport::digests_max));
  }
  uses_.sender.send(peer, std::move(message), uses_.log.barrier());
}

// ---- Comparing ----

void RangeWalk::on_description(const Peer& peer, const transport::Range& message) {
  Peer::Sync& sync = uses_.peers.edit(peer).sync;
  Peer::Sync::Walk& walk = sync.walk;
  // A walk that started over each time would never reach the last ranges.
  if (message.range.depth == 0 && walk.is_over()) {
    walk.proves = uses_.dormant.last_number();
  } else if (std::erase(walk.asked, message.range) == 0) {
    return;
  }
  walk.progress_at = now();
  const Status compared =
      message.kind == Kind::sums ? compare_sums(peer, message) : compare_digests(peer, message);
  if (!compared) {
    walk.proves = 0;
    load_failed("", compared.error(), peer.name);
  }
  if (!walk.is_over()) return;
  sync.has_walked = true;
  sync.dormant_agreed = std::max(sync.dormant_agreed, walk.proves);
}

Status RangeWalk::compare_sums(const Peer& peer, const transport::Range& message) {
  Peer::Sync::Walk& walk = uses_.peers.edit(peer).sync.walk;
  REJOIN_TRY_ASSIGN(const PartSums dormant, dormant_sums(peer, message.range));
  PartSums ours = dormant;
  add_awake(peer, message.range, ours);
  for (std::size_t index = SpaceRange::parts; index-- > 0;) {
    const SpaceRange part = message.range.part(index);
    if (message.sums[index] == ours[index].hash) {
      for (const auto& [position, space] : uses_.catalog.in(part)) {
        if (space->replica.is_shared_with(peer) && uses_.leases.is_as_summarized(*space, peer))
          uses_.driver.run(*space, peer_reports::on_agreement, peer);
      }
    } else if (message.sums[index] != StateHash{}) {
      walk.wanted.push_back(part);
    } else if (dormant[index].count > 0) {  // the peer's own walk finds these
      walk.proves = 0;
    }
  }
  return {};
}

Status RangeWalk::compare_digests(const Peer& peer, const transport::Range& message) {
  Peer::Sync::Walk& walk = uses_.peers.edit(peer).sync.walk;
  if (walk.proves == 0) return {};
  // A peer with few spaces lists a wide range, of which no row needs to be read.
  if (message.range.depth < bucket_depth) {
    REJOIN_TRY_ASSIGN(const PartSums sums, dormant_sums(peer, message.range));
    SpaceSum all;
    for (const SpaceSum& sum : sums) all += sum;
    if (all.count > message.digests.size()) walk.proves = 0;
    if (all.count == 0 || walk.proves == 0) return {};
  }
  REJOIN_TRY_ASSIGN(const auto ours, dormant_digests(peer, message.range));
  const auto is_listed = [&](const transport::SpaceDigest& own) {
    return std::ranges::any_of(message.digests, [&](const transport::SpaceDigest& theirs) {
      return theirs.clock == own.clock && theirs.state == own.state && theirs.space == own.space;
    });
  };
  if (!std::ranges::all_of(ours, is_listed)) walk.proves = 0;
  return {};
}

void RangeWalk::advance(const Peer& peer) {
  if (peer.sync.walk.is_over()) return;
  Peer::Sync& sync = uses_.peers.edit(peer).sync;
  Peer::Sync::Walk& walk = sync.walk;
  const Micros timeout = std::max(uses_.peers.resend_after(peer), peer.flow.pause_between_rounds());
  if (now() - walk.progress_at >= timeout) {
    walk.wanted.insert(walk.wanted.end(), walk.asked.rbegin(), walk.asked.rend());
    walk.asked.clear();
  }
  const std::size_t queued =
      sync.reports.differing.spaces.size() + sync.reports.blocked.spaces.size();
  if (queued >= queued_spaces_max || uses_.dormancy.is_congested()) return;
  while (!walk.wanted.empty() && walk.asked.size() < requests_in_flight_max) {
    uses_.sender.send(peer, transport::Range{walk.asked.emplace_back(walk.wanted.back())});
    walk.wanted.pop_back();
    walk.progress_at = now();
  }
}

}  // namespace rejoin::node
