#include "catalog/idle_memory.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "host/hosting.h"
#include "host/paging.h"

namespace rejoin::node {

namespace {

// A pass packs the cells that were not used since the previous one. It takes half a minute, so that
// cells in occasional use stay unpacked. Most of a space that has grown much is never read again,
// so when it stops growing, a few passes take a second each.
void plan_packing(const Document& document, OpenSpace::Packing& state) {
  constexpr std::size_t cells_min = 10'000;  // a few megabytes
  constexpr std::size_t cells_per_part = 512;
  constexpr std::size_t seconds_per_pass = 30;
  constexpr std::size_t quick_passes = 4;  // two suffice unless there are as many maps as cells
  if (state.parts_due > 0) return;
  const std::size_t cells = document.cell_count();
  const bool grows = cells >= std::exchange(state.cells, cells) + cells_per_part;
  state.cells_at_rest = std::min(state.cells_at_rest, cells);
  if (cells < cells_min || has_evicted(document)) return;
  const std::size_t parts = 1 + cells / cells_per_part;
  if (grows || cells - state.cells_at_rest < cells / 8) {
    state.parts_due = 1 + parts / seconds_per_pass;
    state.quick_passes = 0;
    return;
  }
  state.parts_due = parts;
  if (++state.quick_passes >= quick_passes) state.cells_at_rest = cells;
}

// A peer that lacks them after all is sent a delta. The latest `bytes_kept` stay, for a new
// neighbour and for a peer that loses them in a crash.
std::size_t drop_delivered_events(Step& step, std::size_t bytes_kept, std::size_t bytes_max) {
  constexpr Micros time_kept = std::chrono::seconds(2);
  std::vector<const Progress*> receivers;
  for (const Peer& peer : step.node.peers.all()) {
    const bool is_awaited = peer.configured || (peer.belongs && step.holders.has_full_mesh());
    if (!(peer.alive || is_awaited) || !step.replica.is_shared_with(peer)) continue;
    receivers.push_back(step.replica.find(peer));
    if (receivers.back() == nullptr) return 0;
  }
  RecentEvents& recent = step.replica.recent;
  const std::size_t before = recent.bytes();
  while (recent.bytes() > bytes_kept && before - recent.bytes() < bytes_max) {
    const RecentEvents::Entry& oldest = recent.entry(recent.begin_number());
    const auto lacks_it = [&](const Progress* progress) {
      return progress->applied().get(oldest.event->writer()) < oldest.event->last();
    };
    if (step.now() - oldest.arrived < time_kept) break;
    if (oldest.event && std::ranges::any_of(receivers, lacks_it)) break;
    recent.drop_oldest();
  }
  return before - recent.bytes();
}

}  // namespace

std::size_t IdleMemory::free_some() {
  constexpr std::size_t bytes_at_once = 2U << 20;
  constexpr std::size_t event_bytes_per_space = 256U << 10;
  constexpr std::size_t event_bytes_in_all = 16U << 20;
  constexpr Micros about_a_second = std::chrono::milliseconds(900);
  const auto& spaces = catalog_.all();
  if (plan_at_ <= now()) {
    plan_at_ = now() + about_a_second;
    for (const auto& space : spaces) {
      if (space->replica.try_take()) plan_packing(space->replica.document(), space->packing);
    }
  }
  std::size_t freed = 0;
  // Events go first: they lie between the cells, and packed cells move into the gaps.
  for (const auto& space : spaces) {
    const std::size_t kept = std::min(event_bytes_per_space, event_bytes_in_all / spaces.size());
    if (freed >= bytes_at_once || space->replica.recent.bytes() <= kept) continue;
    if (!space->replica.try_take()) continue;
    freed += driver_.run(*space, drop_delivered_events, kept, bytes_at_once - freed);
  }
  for (const auto& space : spaces) {
    if (space->packing.parts_due == 0 || !space->replica.try_take()) continue;
    for (std::size_t& due = space->packing.parts_due; due > 0 && freed < bytes_at_once; --due) {
      freed += space->replica.document().pack_idle(1);
    }
  }
  return freed;
}

}  // namespace rejoin::node
