#include "engine/device/memory_bound.h"

#include <algorithm>
#include <utility>

#include "config/startup.h"
#include "engine/monitoring/log.h"
#include "host/hosting.h"
#include "platform/code_pages.h"
#include "platform/spare_memory.h"
#include "platform/transient_memory.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/node/history.h"

namespace rejoin::node {
namespace {

// In sixteenths of memory_max. Peers are refused later than callers, so that their removals still
// come. The rest is for what takes memory for a moment: checkpoints, snapshots, transfers.
constexpr std::size_t caches_grow_below = 8;
constexpr std::size_t caches_shrink_above = 9;
constexpr std::size_t full_for_callers = 10;
constexpr std::size_t full_for_peers = 11;
constexpr std::size_t full_during_snapshot = 12;
constexpr std::size_t transfers_up_to = 14;
constexpr std::size_t reusable_max = 1;

// Code that was released comes back when it runs, so it still counts with this much.
constexpr std::size_t code_bytes_kept = 16'000'000;
// The caches grow in steps of this fraction of their full size, which is also their minimum.
constexpr std::size_t cache_steps = 8;
// A cell is in a checkpoint and its commit, and a snapshot reads and writes former ones meanwhile.
constexpr std::size_t rewritten_copies = 8;
constexpr std::size_t large_cell_bytes = 4096;
// Checkpoints below this fraction of memory_max are ignored. With many spaces they are frequent,
// and a survey visits every space.
constexpr std::size_t notable_checkpoint_parts = 256;

constexpr std::chrono::milliseconds survey_interval{1000};
constexpr std::chrono::milliseconds survey_interval_when_full{100};
constexpr std::chrono::seconds drain_time{5};
constexpr std::chrono::seconds warning_stands_for{5};

std::string whole_megabytes(std::size_t bytes) {
  return std::to_string((bytes + 999'999) / 1'000'000) + " MB";
}

std::size_t excess(std::size_t bytes, std::size_t over) { return bytes - std::min(bytes, over); }

std::size_t releasable_code(const platform::ResidentMemory& pages) {
  return excess(pages.of_files, code_bytes_kept);
}

std::size_t cache_step(const Core& core) { return core.options().cache.bytes_max / cache_steps; }

bool can_shrink_caches(const Core& core) {
  return core.cache() != nullptr && core.cache()->bytes_max > cache_step(core);
}

// An upper estimate of what the caches free if they shrink to their minimum.
std::size_t evictable_bytes(const Core& core) {
  return 2 * excess(core.cache()->bytes, cache_step(core)) +
         awake_space_bytes *
             excess(core.awake_count(), core.options().awake_spaces_max / cache_steps);
}

bool is_removal(const Written& write) {
  using Kind = Written::Kind;
  if (write.kind != Kind::put) {
    return write.kind == Kind::remove || write.kind == Kind::remove_below ||
           write.kind == Kind::erase || write.kind == Kind::reset;
  }
  if (write.path.depth() < 2) return false;
  const Type parent = write.path.steps()[write.path.depth() - 2].type;
  return parent == Type::remove_wins_set && write.values.front() == Value(false);
}

// What a removal brings with it, and expiries, which are removals to come.
bool is_bookkeeping(const Written& write) {
  const auto& steps = write.path.steps();
  return is_hidden(steps) || (!steps.empty() && is_node_map(steps.front().key.contents()));
}

}  // namespace

void fit_to_memory(std::size_t memory_max, SqliteOptions& store) {
  if (memory_max == 0) return;
  store.vacuum_bytes_max = std::min(store.vacuum_bytes_max, memory_max / 16);
  store.vacuum_bytes_min = std::min(store.vacuum_bytes_min, store.vacuum_bytes_max);
}

bool MemoryBound::is_full() const { return is_over() && !is_draining_; }

bool MemoryBound::is_over() const {
  return used_ > max_ / 16 * (excuses_snapshot_ ? full_during_snapshot : full_for_callers);
}

std::size_t MemoryBound::counted(const platform::ResidentMemory& pages) const {
  const std::size_t code_min = has_released_code_ ? code_bytes_kept : 0;
  return pages.all + excess(code_min, pages.of_files) + latent_;
}

// Code is cheaper to reload than the contents of the caches, so it does not displace them.
bool MemoryBound::needs_more_than(std::size_t sixteenths,
                                  const platform::ResidentMemory& pages) const {
  return excess(counted(pages), reusable_ + releasable_code(pages)) > max_ / 16 * sixteenths;
}

void MemoryBound::measure_use(Core& core) {
  const bool was_over = is_over();
  excuses_snapshot_ = !was_over && TransientMemory::is_in_use();
  const platform::ResidentMemory pages = platform::resident_memory();
  used_ = excess(counted(pages), reusable_);
  if (is_over() && !was_over) surveyed_at_ = {};  // release memory before any refusal
  const bool is_urgent =
      is_over() || (can_shrink_caches(core) && needs_more_than(caches_shrink_above, pages));
  const auto now = std::chrono::steady_clock::now();
  if (now - surveyed_at_ < (is_urgent ? survey_interval_when_full : survey_interval)) return;
  surveyed_at_ = now;
  survey(core);
  resize_caches(core, release_memory());
}

void MemoryBound::survey(const Core& core) {
  latent_ = reusable_ = 0;
  for (const std::string& space : core.awake_spaces()) {
    if (!core.try_take(space)) continue;  // in use, so mostly unpacked
    const LatentMemory latent = latent_memory(core.document(space));
    latent_ += latent.packed;
    reusable_ += latent.vacant;
  }
  std::erase_if(rewritten_, [&](const auto& space) { return !core.is_awake(space.first); });
  for (const auto& [space, last] : rewritten_) {
    if (core.try_take(space) && core.document(space).cell_count() < last.cells) continue;
    latent_ += rewritten_copies * excess(last.bytes, max_ / 32);
  }
}

platform::ResidentMemory MemoryBound::release_memory() {
  platform::ResidentMemory pages = platform::resident_memory();
  used_ = counted(pages);
  if (is_over() || used_ - releasable_code(pages) > max_ / 16 * caches_shrink_above) {
    if (is_over() && releasable_code(pages) > 0) {
      platform::release_code_pages();
      has_released_code_ = true;
    }
    // Removals leave gaps in pages that cannot be given back.
    give_back_spare_memory();
    pages = platform::resident_memory();
    reusable_ += excess(pages.all - pages.of_files, platform::allocated_bytes());
  }
  reusable_ = std::min(reusable_, max_ / 16 * reusable_max);
  used_ = excess(counted(pages), reusable_);
  return pages;
}

// The caches get the memory that nothing else needs. They shrink faster than they grow.
void MemoryBound::resize_caches(Core& core, const platform::ResidentMemory& pages) {
  const CellCache* cache = core.cache();
  if (cache == nullptr) return;
  if (!is_over() && !needs_more_than(caches_grow_below, pages)) {
    core.resize_cache(cache->bytes_max + cache_step(core));
  } else if (can_shrink_caches(core) &&
             (is_over() || needs_more_than(caches_shrink_above, pages))) {
    core.resize_cache(std::max(cache_step(core), cache->bytes_max / 2));
    // Eviction waits for checkpoints. Writers are asked to wait for it only if it can make room.
    const std::size_t evictable = evictable_bytes(core);
    if (evictable > 0 && excess(used_, evictable) <= max_ / 16 * full_for_callers) {
      drains_until_ = std::chrono::steady_clock::now() + drain_time;
    }
  }
}

// Writes to durable spaces leave memory at a checkpoint, so writers are first asked to wait.
void MemoryBound::measure(Core& core) {
  measure_use(core);
  const auto now = std::chrono::steady_clock::now();
  if (!is_over() && now < writes_cells_until_) drains_until_ = now + drain_time;
  is_draining_ = now < drains_until_;
}

Status MemoryBound::check_room(Core& core) {
  if (max_ == 0) return {};
  measure(core);
  if (!is_over()) return {};
  if (is_draining_) {
    return make_error(ErrorCode::busy, "writes arrive faster than they leave memory; retry");
  }
  const std::string refusal = flaw(core);
  tell(refusal);
  return make_error(ErrorCode::limit_exceeded, refusal);
}

void MemoryBound::look(Core& core) {
  if (max_ == 0) return;
  measure(core);
  const std::size_t room =
      used_ > max_ / 16 * full_for_peers ? 0 : max_ / 16 * transfers_up_to - used_;
  core.set_room(room);
  // A refused write stays listed until the peer resends it. Receiving it then takes room too.
  const auto fits = [&](const auto& wanted) { return wanted.second <= room / 2; };
  if (std::ranges::all_of(core.room_wanted(), fits)) {
    peers_fit_at_ = std::chrono::steady_clock::now();
  }
  tell(flaw(core));
}

void MemoryBound::tell(const std::string& refusal) {
  const auto now = std::chrono::steady_clock::now();
  if (!refusal.empty()) {
    warned_at_ = now;
    if (!std::exchange(has_warned_, true)) log_.write({log_error, "memory_full", refusal});
  } else if (has_warned_ && now - warned_at_ >= warning_stands_for) {
    has_warned_ = false;
    log_.write({log_info, "memory_free", "memory is available; accepting writes again"});
  }
}

void MemoryBound::note_batch(const Core& core, const PersistBatch& batch) {
  if (max_ == 0 || batch.checkpoints.empty()) return;
  writes_cells_until_ = std::chrono::steady_clock::now() + drain_time;
  // What a transfer brought is written once.
  const std::uint64_t joined = core.counters().deltas_joined;
  if (std::exchange(deltas_joined_, joined) != joined) return;
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    if (checkpoint.whole || !core.is_awake(checkpoint.space)) continue;
    std::size_t bytes = 0;
    for (const Document::StoredCell& cell : checkpoint.dirty_cells) {
      if (cell.bytes.size() >= large_cell_bytes && !is_segment_key(cell.key))
        bytes += cell.bytes.size();
    }
    if (bytes >= max_ / notable_checkpoint_parts) {
      rewritten_[checkpoint.space] = {bytes, core.document(checkpoint.space).cell_count()};
      surveyed_at_ = {};
    } else if (rewritten_.erase(checkpoint.space) > 0) {
      surveyed_at_ = {};
    }
  }
}

std::string MemoryBound::flaw(const Core& core) const {
  const auto wanted = core.room_wanted();
  // Like callers, peers are first made to wait while the caches shrink or a snapshot ends.
  const bool peers_are_stuck =
      !wanted.empty() && std::chrono::steady_clock::now() - peers_fit_at_ > drain_time;
  if (!is_full() && !peers_are_stuck) return {};
  const std::string used =
      "the node uses " + whole_megabytes(used_) + " of its memory_max of " + whole_megabytes(max_);
  if (is_full()) {
    return used +
           " and needs the rest as working memory, so it rejects all writes except removals" +
           (wanted.empty() ? "" : ", including writes from peers") +
           ": remove data on this node, or raise memory_max";
  }
  const auto& [space, bytes] = *wanted.begin();
  return used + " and needs " + whole_megabytes(bytes) +
         " more to receive its peers' data for space " + space +
         ": remove data on the peers, or raise memory_max";
}

bool only_removes(Transaction& transaction) {
  return std::ranges::all_of(writes_so_far(transaction), [](const Written& write) {
    return is_removal(write) || is_bookkeeping(write);
  });
}

}  // namespace rejoin::node
