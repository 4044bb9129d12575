#include "catalog/read_aheads.h"

#include <algorithm>
#include <utility>

#include "host/paging.h"
#include "replica/machine.h"

namespace rejoin::node {

void ReadAheads::take(std::vector<Load>& loads) {
  for (Driver::Read& read : uses_.driver.take_reads()) {
    OpenSpace* space = uses_.catalog.find(read.space);
    if (space == nullptr) continue;
    const auto is_same = [&](const auto& entry) {
      const Driver::Read& other = entry.second;
      return other.space == read.space && other.ahead.purpose == read.ahead.purpose &&
             other.peer == read.peer;
    };
    if (space->replica.pending_reads > 1 && std::ranges::any_of(pending_, is_same)) {
      --space->replica.pending_reads;
      continue;
    }
    uses_.leases.lend(*space);
    loads.push_back({.space = space->replica.name,
                     .prefetch = {},
                     .read_ahead = std::move(read.ahead.read),
                     .ticket = ++context().last_load});
    pending_.emplace(loads.back().ticket, std::move(read));
  }
}

void ReadAheads::loaded(std::uint64_t ticket) {
  const auto entry = pending_.extract(ticket);
  REJOIN_ASSERT(!entry.empty());
  const Driver::Read& read = entry.mapped();
  OpenSpace* space = uses_.catalog.find(read.space);
  if (space == nullptr) return;
  Replica& replica = space->replica;
  --replica.pending_reads;
  const Peer* peer = read.peer ? &uses_.peers.at(*read.peer) : nullptr;
  if (peer != nullptr && (peer->epoch != read.epoch || !peer->policy.may_read(replica.name) ||
                          replica.progress(*peer).staleness.version != read.staleness_version)) {
    return;
  }
  const bool has_slot = peer != nullptr && uses_.slots.has_slot(*peer);
  const Status resumed = catch_load_error([&] {
    uses_.driver.run(*space, [&](Step& step) {
      step.resumes = read.ahead.purpose;
      read.ahead.resume(step, peer, has_slot);
      machine::tick(step);
    });
  });
  if (!resumed) load_failed(replica.name, resumed.error());
}

}  // namespace rejoin::node
