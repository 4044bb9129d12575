// Tracks the spaces that started empty on this node, until they have caught up with a peer. The
// listeners do not serve them while a reachable peer has data that they lack.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/fill_state.h"
#include "engine/monitoring/catch_up.h"
#include "engine/monitoring/log_queue.h"
#include "engine/shared_core.h"
#include "rejoin/api/options.h"

namespace rejoin::node {

// Thread-safe. Functions that take the core require its lock.
class Fills {
 public:
  Fills(const NodeOptions& options, const SharedCore& core, const Discovery& discovery,
        LogQueue& log)
      : options_(options), core_(core), discovery_(discovery), log_(log) {}

  void start(Core& core);  // with the stored and configured spaces
  // A space that is new here. `is_elsewhere`: a peer has listed it.
  void opened(const std::string& space, bool is_elsewhere);
  void woken(const Core& core, const std::string& space);
  void removed(const std::string& space);  // or has become dormant
  void note(const Core& core, const Notice& notice);
  // Records the partly filled spaces, which a restart could not tell from complete ones. Call it
  // before a batch goes to the disk.
  void save(const Core& core);

  // Without the core's lock. For a complete space, this is one lookup.
  FillState state(const std::string& space, FillClient client);
  std::vector<std::string> filling(const Core& core);  // those that are behind a reachable peer
  // Whether a space that the node started with is among them. Later ones do not affect readiness,
  // because a large new space would make all other nodes unready together.
  bool delays_readiness(const Core& core);

 private:
  using Time = std::chrono::microseconds;
  struct Fill {
    Time began;
    Time hold_until;      // until then, requests wait instead of failing
    bool awaits_reports;  // a peer that has not reported yet may have the space
    bool was_behind = false;
    bool is_recorded = false;
    bool was_served_locally = false;
    bool may_block = true;  // otherwise it serves until the next notice
    CatchUpGoals goals = {};
    SpacePin pin = {};  // once it was behind
  };
  enum class Phase : std::uint8_t { serving, searching, awaiting_report, behind };

  Fill& add(const std::string& space, bool awaits_reports);
  Phase advance(const Core& core, const std::string& space);
  static FillState serve(Fill& fill, FillClient client);
  bool expects_peer(const CatchUpGoals::Progress& progress, Time now) const;
  bool may_arrive(const std::string& space, Time now) const;
  void record_if_partial(const Core& core, const std::string& space, Fill& fill);
  std::vector<std::string> behind(const Core& core, Time began_before);

  const NodeOptions& options_;
  const SharedCore& core_;
  const Discovery& discovery_;
  LogQueue& log_;

  std::mutex mutex_;  // taken after the core's lock
  Time started_at_{0};
  bool seeks_peers_ = false;
  std::optional<Time> first_contact_;
  std::map<std::string, Fill> fills_;
  std::map<std::string, Clock> completed_;  // these stay recorded until the clock is durable
  bool is_record_stale_ = false;
};

}  // namespace rejoin::node
