// Deletes the attachments of one space that no value refers to (docs/internals/attachments.md,
// "Garbage collection").
#pragma once

#include <optional>
#include <set>

#include "attachments/candidates.h"
#include "attachments/fetcher.h"
#include "attachments/holdings.h"
#include "rejoin/crdt/value_scan.h"

namespace rejoin::node::attachments {

class Collector {
 public:
  Collector(Holdings& holdings, Fetcher& fetcher);

  // Deletes the copy without waiting for other nodes, unless a value still refers to it.
  void erase(const Reference& reference);
  bool is_erasing() const { return !erased_.empty() || (pass_ && !pass_->erased.empty()); }

  void tick();
  Micros deadline() const { return due_; }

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
  StateHash scanned_;                     // the fingerprint of the space before the last scan
  bool has_resumed_ = false;
};

}  // namespace rejoin::node::attachments
