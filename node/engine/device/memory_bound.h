// Keeps the process below NodeOptions::memory_max (docs/how-to/small-devices.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "core/core.h"
#include "engine/monitoring/log_queue.h"
#include "platform/system.h"
#include "storage/sqlite_storage.h"

namespace rejoin::node {

// Makes buffers as small as that bound needs them. 0: nothing changes.
void fit_to_memory(std::size_t memory_max, SqliteOptions& store);

// What counts is the resident memory of the process as if no cell were packed: a peer that lacks
// everything has all of them unpacked, and a node is to take no more than it can hand on.
// Before anything is refused, the caches shrink and unused code is released.
//
// Whoever passes the core holds its lock, exclusively but for flaw().
class MemoryBound {
 public:
  MemoryBound(std::size_t memory_max, LogQueue& log) : max_(memory_max), log_(log) {}

  // Whether callers may add anything now; `busy` or `limit_exceeded` says why not.
  Status check_room(Core& core);
  // Tells the core how much room there is for what peers send, and the log what has changed.
  void look(Core& core);
  // A checkpoint copies each cell that changed, whole: room is kept for long lists that keep
  // growing.
  void note_batch(const Core& core, const PersistBatch& batch);
  void note_removal(const std::string& space) { rewritten_.erase(space); }
  // For the node's health; empty while nothing is refused.
  std::string flaw(const Core& core) const;
  // Whether callers' writes are rejected. The core's lock must be held.
  bool is_full() const;

 private:
  bool is_over() const;  // the share of callers
  std::size_t counted(const platform::ResidentMemory& pages) const;
  bool needs_more_than(std::size_t sixteenths, const platform::ResidentMemory& pages) const;
  void measure_use(Core& core);
  void survey(const Core& core);              // sets `latent_` and `reusable_`
  platform::ResidentMemory release_memory();  // if it is short; returns what remains
  void resize_caches(Core& core, const platform::ResidentMemory& pages);
  void measure(Core& core);
  void tell(const std::string& refusal);  // the log, where that is news

  const std::size_t max_;
  LogQueue& log_;
  std::size_t used_ = 0;
  std::size_t latent_ = 0;    // to unpack all cells, and to write the next checkpoints
  std::size_t reusable_ = 0;  // resident, but free
  std::chrono::steady_clock::time_point surveyed_at_;         // when these two were found
  std::chrono::steady_clock::time_point writes_cells_until_;  // soon after a checkpoint
  std::chrono::steady_clock::time_point drains_until_;
  std::chrono::steady_clock::time_point peers_fit_at_;  // when all their writes last had room
  struct Rewritten {
    std::size_t bytes;  // of large cells in a space's last checkpoint
    std::size_t cells;  // that the space had then
  };
  std::map<std::string, Rewritten> rewritten_;
  std::uint64_t deltas_joined_ = 0;  // at the last checkpoint
  bool has_released_code_ = false;
  bool excuses_snapshot_ = false;  // its buffers are part of the reserve
  bool has_warned_ = false;
  bool is_draining_ = false;
  std::chrono::steady_clock::time_point warned_at_;
};

// Whether the transaction does nothing but take something away.
bool only_removes(Transaction& transaction);

}  // namespace rejoin::node
