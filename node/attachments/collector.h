// Deletes the attachments of one space that no value refers to (docs/internals/attachments.md,
// "Garbage collection").
#pragma once

#include <optional>
#include <set>

#include "attachments/candidates.h"
#include "attachments/fetcher.h"
#include "attachments/holdings.h"
#include "attachments/schedule.h"
#include "rejoin/crdt/value_scan.h"

namespace rejoin::node::attachments {

// Makes sure that a space that has changed is scanned even if it becomes dormant. The host calls it
// after each change of a space with attachments, before the core's next tick.
void schedule_scan(Core& core, const std::string& space, Now now);

class Collector {
 public:
  Collector(Holdings& holdings, Fetcher& fetcher);

  // Deletes the copy without waiting for other nodes, unless a value still refers to it.
  void erase(const Reference& reference);
  bool is_erasing() const { return !erased_.empty() || (pass_ && !pass_->erased.empty()); }

  void tick();
  Micros deadline() const { return due_; }

  // ---- Dormancy. `wall` is the time now, in milliseconds ----

  // Whether it has state that save() does not cover.
  bool is_busy() const { return pass_ || !erased_.empty() || (found_by_ && !has_saved_); }
  void restore(const Schedule& schedule, std::uint64_t wall);
  // Returns when the space must be awake again, if at all. `state` is Holdings::state().
  Result<std::optional<std::uint64_t>> save(Schedule& schedule, const StateHash& state,
                                            std::uint64_t wall);

 private:
  // One scan of the space, followed by a sweep of the known attachments.
  struct Pass {
    ValueScan scan;
    Clock began;
    std::set<Reference> erased;
    // The candidates can be deleted and replaced. Otherwise the pass only serves erasures.
    bool renews_candidates = false;
    std::optional<Reference> swept = {};  // the last one
    bool found_candidates = false;
  };

  Micros pause() const;
  Status set_stability_mark() const;
  Status resume();
  Status begin_pass();
  Status sweep_some(Pass& pass);
  Status sweep(Pass& pass, const Reference& reference, Holdings::Item& item);
  Status keep(const Pass& pass, const Reference& reference);
  Result<bool> delete_unless_renewed(const Reference& reference);
  Status end_pass(const Pass& pass);
  void warn(const char* problem, const Status& status) const;

  Holdings& holdings_;
  Fetcher& fetcher_;
  Micros due_;
  std::set<Reference> erased_;  // for the next pass
  std::optional<Pass> pass_;
  std::optional<ScanInterval> found_by_;  // empty if there are no candidates
  StateHash scanned_;                     // Holdings::state() before the last scan
  bool has_resumed_ = false;
  bool has_saved_ = true;  // the candidates
  bool has_mark_ = false;  // the stability mark of the stored candidates is still set
  bool awaits_only_history_ = false;
};

}  // namespace rejoin::node::attachments
