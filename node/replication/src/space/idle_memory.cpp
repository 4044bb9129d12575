#include "space/idle_memory.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "membership/membership.h"
#include "peers/holdings.h"
#include "peers/peers.h"
#include "peers/visibility.h"
#include "space/spaces.h"

namespace rejoin::node {

std::size_t IdleMemory::free_some() {
  constexpr std::size_t bytes_at_once = 2u << 20;
  constexpr Micros about_a_second = std::chrono::milliseconds(900);
  if (plan_at_ <= now()) {
    plan_at_ = now() + about_a_second;
    for (const auto& space : uses_.spaces.all()) plan(*space);
  }
  std::size_t freed = 0;
  // Events first: they lie between the cells, and what is packed goes into the gaps.
  for (const auto step : {&IdleMemory::drop_events, &IdleMemory::pack_cells}) {
    for (const auto& space : uses_.spaces.all()) {
      freed += (this->*step)(*space, bytes_at_once - freed);
      if (freed >= bytes_at_once) return freed;
    }
  }
  return freed;
}

// A pass packs what was not used since the one before. It takes half a minute, so that what is used
// now and then stays as it is. But a space that grew by much is mostly what nobody looks at again:
// when it comes to rest, a few passes take a second each.
void IdleMemory::plan(const SpaceReplica& space) {
  constexpr std::size_t cells_min = 10'000;  // a few megabytes
  constexpr std::size_t cells_a_part = 512;
  constexpr std::size_t seconds_a_pass = 30;
  constexpr std::size_t quick_passes = 4;  // two, also where maps are as many again as cells
  State& state = spaces_[space];
  if (state.parts_due > 0) return;
  const std::size_t cells = space.document.cell_count();
  const bool grows = cells >= std::exchange(state.cells, cells) + cells_a_part;
  state.cells_at_rest = std::min(state.cells_at_rest, cells);
  if (cells < cells_min || has_evicted(space.document)) return;
  const std::size_t parts = 1 + cells / cells_a_part;
  if (grows || cells - state.cells_at_rest < cells / 8) {
    state.parts_due = 1 + parts / seconds_a_pass;
    state.quick_passes = 0;
    return;
  }
  state.parts_due = parts;
  if (++state.quick_passes >= quick_passes) state.cells_at_rest = cells;
}

std::size_t IdleMemory::pack_cells(SpaceReplica& space, std::size_t bytes_max) {
  std::size_t freed = 0;
  for (std::size_t& due = spaces_[space].parts_due; due > 0 && freed < bytes_max; --due) {
    freed += space.document.pack_idle(1);
  }
  return freed;
}

// Whoever lacks them after all is told cells, as of those beyond recent_bytes_max. The latest stay:
// for a new neighbour, and for a peer whose disk did not have them when it crashed.
std::size_t IdleMemory::drop_events(SpaceReplica& space, std::size_t bytes_max) {
  constexpr std::size_t bytes_kept_in_all = 16u << 20;
  const std::size_t bytes_kept =
      std::min<std::size_t>(256u << 10, bytes_kept_in_all / uses_.spaces.all().size());
  constexpr Micros time_kept = std::chrono::seconds(2);
  RecentEvents& recent = space.recent;
  const std::size_t before = recent.bytes();
  if (before <= bytes_kept) return 0;
  std::vector<const Holding*> holdings;
  for (const Peer& peer : uses_.peers.all()) {
    const bool is_awaited = peer.configured || (peer.belongs && uses_.membership.has_full_mesh());
    if (!(peer.alive || is_awaited) || !uses_.visibility.hears(peer, space)) continue;
    holdings.push_back(uses_.holdings.find(space, peer));
    if (holdings.back() == nullptr) return 0;
  }
  while (recent.bytes() > bytes_kept && before - recent.bytes() < bytes_max) {
    const RecentEvents::Entry& oldest = recent.entry(recent.begin_number());
    const auto lacks_it = [&](const Holding* holding) {
      return holding->applied().get(oldest.event->writer()) < oldest.event->last();
    };
    if (now() - oldest.arrived < time_kept) break;
    if (oldest.event && std::ranges::any_of(holdings, lacks_it)) break;
    recent.drop_oldest();
  }
  return before - recent.bytes();
}

}  // namespace rejoin::node
