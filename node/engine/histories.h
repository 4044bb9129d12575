// The histories of a node's spaces: the archive, and who looks after it.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/monitoring/log_queue.h"
#include "engine/shared_core.h"
#include "history/archive/archive.h"
#include "history/upkeep/upkeep.h"
#include "rejoin/api/options.h"
#include "store/storage.h"

namespace rejoin::node {

// Thread-safe.
class Histories {
 public:
  Histories(const NodeOptions& options, SharedCore& core, LogQueue& log);

  // The archive that is there goes on with what the storage gave back, and says in `stored` how
  // much is kept of each. `in_doubt`: they may not fit each other.
  Status take_up(std::vector<StoredSpace>& stored, bool in_doubt);
  Status resume(StoredSpace& space);  // the same for one that is loaded later
  // Call it when the core has opened its catalog. Damage that was found until then fails the start,
  // or quarantines the archive if the store is in doubt.
  Status finish_recovery(Core& core);
  // Keeps so much of a space from now on. `before`: what it has that was not kept; nothing where it
  // is kept already.
  Status keep(const std::string& space, const HistoryPolicy& policy,
              const std::optional<Clock>& before);
  // For a space that the core has opened by itself, with the core's lock held. If its history
  // cannot begin now, that is left to begin_deferred().
  void opened(const Core& core, const std::string& space);
  // Must succeed before a batch is written, so that the store never has a space whose policy and
  // events the archive lacks.
  Status begin_deferred();

  // There once a space keeps its history, until close(): it is closed when nobody holds it any
  // more.
  std::shared_ptr<history::Archive> archive() const;
  // Wakes a space, which fits its history to the store, and keeps both in memory.
  Result<SpacePin> pin(const std::string& space) { return core_.pin(space); }

  // The next five need the core's lock. Peers are asked and answered from start() on.
  void start(Core& core);
  // Events of an awake space may be missing now, or its policy has changed.
  void look_again(const Core& core, const std::string& space);
  void woken(const Core& core, const std::string& space);
  void peer_connected(const Core& core, const std::string& peer);
  void release(const Core& core, const std::string& space);  // unless it is awake again

  // When the archive and the store have a batch, and before the core learns that.
  void note_written(const PersistBatch& batch);
  void ask_again(const std::string& space);  // for missing events; the caller has pinned it
  // With the core's lock held. Who keeps no history says so at once, and need not be waited for.
  void receive(Core& core, std::vector<HistoryMessage> messages);

  void end_upkeep();
  void end_waits();
  void close();

 private:
  Status open(bool make, bool in_doubt = false);
  Status begin(const Core& core, const std::string& space);
  bool is_deferred(const std::string& space) const;
  Status defer_damage(Status outcome);
  history::Upkeep::Node node();
  Result<std::vector<MissingWrites>> missing_events(const std::string& space);
  void look(const Core& core, const std::string& space, bool has_woken);

  const NodeOptions& options_;
  SharedCore& core_;
  LogQueue& log_;

  // From take_up() to finish_recovery(), when no other thread runs.
  struct Recovery {
    bool in_doubt = false;
    std::optional<Error> damage = {};
    std::vector<std::string> resumed = {};
  };
  std::optional<Recovery> recovery_;

  mutable std::mutex mutex_;
  bool wants_upkeep_ = false;
  std::set<std::string> deferred_;  // changes only under the core's lock
  std::shared_ptr<history::Archive> archive_;
  std::unique_ptr<history::Upkeep> upkeep_;
};

}  // namespace rejoin::node
