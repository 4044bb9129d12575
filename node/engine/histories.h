// The histories of a node's spaces: the archive, and who looks after it.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "engine/monitoring/log_queue.h"
#include "engine/shared_core.h"
#include "history/archive/archive.h"
#include "history/upkeep/upkeep.h"
#include "rejoin/node/options.h"
#include "rejoin/node/storage.h"

namespace rejoin::node {

// Thread-safe.
class Histories {
 public:
  Histories(const NodeOptions& options, SharedCore& core, LogQueue& log);

  // The archive that is there goes on with what the storage gave back, and says in `stored` how
  // much is kept of each. `in_doubt`: they may not fit each other.
  Status take_up(std::vector<StoredSpace>& stored, bool in_doubt);
  Status resume(StoredSpace& space);  // the same for one that is loaded later
  // Keeps so much of a space from now on. `before`: what it has that was not kept; nothing where it
  // is kept already.
  Status keep(const std::string& space, const HistoryPolicy& policy,
              const std::optional<Clock>& before);

  // There once a space keeps its history, until close(): it is closed when nobody holds it any
  // more.
  std::shared_ptr<history::Archive> archive() const;

  // Events may be missing now, or a policy is another. Others are asked from the first call on.
  void look_again();
  void ask_again();  // the same, but only while the upkeep runs
  // With the core's lock held. Who keeps no history says so at once, and need not be waited for.
  void receive(Core& core, std::vector<HistoryMessage> messages);

  void end_upkeep();
  void end_waits();
  void close();

 private:
  Status open(bool make, bool in_doubt = false);
  history::Upkeep::Node node();

  const NodeOptions& options_;
  SharedCore& core_;
  LogQueue& log_;

  mutable std::mutex mutex_;
  std::shared_ptr<history::Archive> archive_;
  std::unique_ptr<history::Upkeep> upkeep_;
};

}  // namespace rejoin::node
