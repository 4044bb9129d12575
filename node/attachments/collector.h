// Deletes the attachments of one space that no value refers to (docs/internals/attachments.md,
// "Garbage collection").
#pragma once

#include <map>
#include <optional>

#include "attachments/candidates.h"
#include "attachments/fetcher.h"
#include "attachments/holdings.h"
#include "attachments/schedule.h"
#include "attachments/slice.h"
#include "attachments/walks.h"
#include "rejoin/crdt/value_scan.h"

namespace rejoin::node::attachments {

// Makes sure that a space that has changed is scanned even if it becomes dormant. The host calls it
// after each change of a space with attachments, before the core's next tick.
void schedule_scan(Core& core, const std::string& space, Now now);

class Collector {
 public:
  Collector(Holdings& holdings, Fetcher& fetcher);

  // Deletes the copies whose entries are marked as erased, without waiting for other nodes, unless
  // a value still refers to them.
  void erase();
  bool is_erasing() const { return has_erasures_ || (pass_ && pass_->serves_erasures); }

  void tick();
  Micros deadline() const { return due_; }

  // ---- Dormancy. `wall` is the time now, in milliseconds ----

  // Whether it has state that save() does not cover.
  bool is_busy() const { return pass_ || has_erasures_ || !candidates_.is_saved(); }
  void restore(const Schedule& schedule, std::uint64_t wall);
  // Returns when the space must be awake again, if at all. `state` is Holdings::state().
  Result<std::optional<std::uint64_t>> save(Schedule& schedule, const StateHash& state,
                                            std::uint64_t wall);

 private:
  // For one slice: a scan of the space, and then a sweep of the catalog and of the copies.
  struct Round {
    Slice slice;
    ValueScan scan{{}, std::string(attachments_map)};
    std::optional<CatalogWalk> entries = CatalogWalk();  // until its end
    CopyWalk copies = {};
    std::optional<Reference> unswept = {};  // taken from a walk; kept after an error
  };
  // The rounds of all slices.
  struct Pass {
    Clock began;
    bool serves_erasures = false;
    // The candidates can be deleted and replaced. Otherwise the pass only serves erasures.
    bool renews_candidates = false;
    Round round;
  };

  const std::optional<ScanInterval>& found_by() const { return candidates_.found_by(); }
  Result<bool> has_attachments() const;
  Micros pause() const;
  Status set_stability_mark() const;
  Status resume();
  Status begin_pass();
  Status scan_some(Pass& pass);
  Status record_missing_places(std::map<Reference, Places> found) const;
  Status sweep_some(Pass& pass);
  Status sweep(Pass& pass, const Reference& reference);
  Status delete_if_erased(const Pass& pass, const Reference& reference);
  Status keep(const Pass& pass, const Reference& reference);
  Result<bool> delete_unless_renewed(const Reference& reference);
  Status end_pass(const Pass& pass);
  void warn(const char* problem, const Status& status) const;

  Holdings& holdings_;
  Fetcher& fetcher_;
  Micros due_;
  bool has_erasures_ = false;  // for the next pass
  std::optional<Pass> pass_;
  Candidates candidates_{holdings_};
  StateHash scanned_;  // Holdings::state() before the last scan
  bool has_resumed_ = false;
  bool has_mark_ = false;  // the stability mark of the stored candidates is still set
  bool awaits_only_history_ = false;
};

}  // namespace rejoin::node::attachments
