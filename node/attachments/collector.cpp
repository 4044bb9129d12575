#include "attachments/collector.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::attachments {
namespace {

constexpr int looks_per_forget_after = 8;
constexpr Micros step_pause = std::chrono::milliseconds(2);  // leaves the node's lock to others

Micros scan_pause(const CoreOptions& options) {
  return std::max<Micros>(options.forget_after / looks_per_forget_after, options.exchange_interval);
}

// Never 0.
std::uint64_t process_id(const CoreOptions& options) {
  return hash_bytes(std::to_string(options.random_seed[0]), options.random_seed[1]).low | 1U;
}

}  // namespace

void schedule_scan(Core& core, const std::string& space, Now now) {
  core.wake_by(space, wall_after(now.wall_millis, scan_pause(core.options())));
}

Collector::Collector(Holdings& holdings, Fetcher& fetcher)
    : holdings_(holdings), fetcher_(fetcher), due_(holdings.now() + pause()) {}

Micros Collector::pause() const { return scan_pause(holdings_.options()); }

void Collector::restore(const Schedule& schedule, std::uint64_t wall) {
  scanned_ = schedule.scanned;
  has_mark_ = schedule.marked_by == process_id(holdings_.options());
  if (schedule.scan_at != 0)
    due_ = std::min(due_, holdings_.now() + time_until(schedule.scan_at, wall, pause()));
}

Result<std::optional<std::uint64_t>> Collector::save(Schedule& schedule, const StateHash& state,
                                                     std::uint64_t wall) {
  if (!has_resumed_) REJOIN_TRY(resume());
  schedule.scanned = found_by() ? StateHash() : scanned_;
  schedule.marked_by = found_by() ? process_id(holdings_.options()) : 0;
  REJOIN_TRY_ASSIGN(const bool has_any, has_attachments());
  if (!found_by() && (!has_any || state == scanned_)) return std::optional<std::uint64_t>();
  // A scan that is overdue waits for a backup.
  const Micros left = due_ > holdings_.now() ? due_ - holdings_.now() : pause();
  // Rounding errors must not cause a write.
  const Micros stored = time_until(schedule.scan_at, wall, 2 * pause());
  if (stored == Micros{0} || std::chrono::abs(stored - left) > pause() / looks_per_forget_after)
    schedule.scan_at = wall_after(wall, left);
  // The history may keep the candidates for ever.
  const bool is_slow = found_by() && awaits_only_history_;
  return std::optional(is_slow ? wall_after(wall, looks_per_forget_after * pause())
                               : schedule.scan_at);
}

Result<bool> Collector::has_attachments() const {
  bool has_any = holdings_.count() > 0;
  if (has_any) return true;
  REJOIN_TRY(holdings_.read([&](const Document& document) { has_any = has_catalog(document); }));
  return has_any;
}

void Collector::erase() {
  has_erasures_ = true;
  due_ = std::min(due_, holdings_.now());
}

void Collector::tick() {
  if (due_ > holdings_.now()) return;
  Status done;
  if (!pass_) {
    if (!has_resumed_) done = resume();
    if (done) done = begin_pass();
  } else if (!pass_->round.scan.is_done()) {
    done = scan_some(*pass_);
  } else {
    done = sweep_some(*pass_);
  }
  const bool has_work = pass_ || has_erasures_;
  due_ = holdings_.now() + (!done      ? holdings_.options().peer_timeout
                            : has_work ? step_pause
                                       : pause());
  warn("cannot delete unreferenced attachments: ", done);
}

void Collector::warn(const char* problem, const Status& status) const {
  if (status || is_end_of_space(status.error())) return;
  holdings_.host().log(
      {log_warn, "attachment_waits", problem + status.error().to_string(), holdings_.space()});
}

Status Collector::set_stability_mark() const {
  return holdings_.with_space(
      [&](Core& core, Now now) { core.set_stability_mark(holdings_.space(), now); });
}

// After a restart, the wait for the history window continues, and that for stability begins again.
// After dormancy, both continue.
Status Collector::resume() {
  candidates_.load();
  Status resumed;
  if (!found_by()) resumed = candidates_.discard();
  if (found_by() && !has_mark_) resumed = set_stability_mark();
  has_resumed_ = resumed.ok();
  return resumed;
}

Status Collector::begin_pass() {
  REJOIN_TRY_ASSIGN(const bool has_any, has_attachments());
  if (!has_any && !has_erasures_ && !found_by()) return {};
  const std::string& space = holdings_.space();
  const std::optional<ScanInterval>& scan = found_by();
  const bool is_in_history = scan && holdings_.host().has_history_before(space, scan->ended);
  return holdings_.with_space([&](Core& core, Now /*now*/) {
    const Document& document = core.document(space);
    awaits_only_history_ = is_in_history && core.is_mark_stable(space);
    // The state covers the copies, because a fetch can outlast the last change of the space.
    const bool renews = found_by() ? core.is_mark_stable(space) && !is_in_history
                                   : holdings_.state(document) != scanned_;
    if (!renews && !has_erasures_) return;
    if (renews) scanned_ = holdings_.state(document);
    pass_ = Pass{document.clock_with_retired(), std::exchange(has_erasures_, false), renews,
                 Round{Slice(holdings_.limits().marks)}};
  });
}

Status Collector::scan_some(Pass& pass) {
  Slice& slice = pass.round.slice;
  std::map<Reference, Places> places;
  const auto mark = [&](std::string_view bytes, const ValueScan::CellPath& path) {
    find_references(bytes, [&](const Reference& found) {
      const Digest id = attachment_id(found);
      slice.mark_referenced(id);
      if (pass.renews_candidates && slice.covers(id) &&
          places.size() < holdings_.limits().working_set) {
        add_place(places[found], path());
      }
    });
  };
  ValueScan& scan = pass.round.scan;
  REJOIN_TRY(holdings_.read([&](const Document& document) { scan.step(document, mark); }));
  warn("cannot record the paths of attachments: ", record_missing_places(std::move(places)));
  if (!scan.is_done()) return {};
  if (pass.renews_candidates)
    candidates_.for_each([&](const Digest& id) { slice.mark_candidate(id); });
  slice.seal();
  return {};
}

// For references whose commit recorded no place: those in stores of earlier releases, and those
// that were assembled by several edits of a text.
Status Collector::record_missing_places(std::map<Reference, Places> found) const {
  for (auto one = found.begin(); one != found.end();) {
    bool is_missing = false;
    REJOIN_TRY(holdings_.read([&](const Document& document) {
      is_missing = lacks_places(document, one->first, one->second);
    }));
    one = is_missing ? std::next(one) : found.erase(one);
  }
  if (found.empty()) return {};
  return holdings_.write([&](Transaction& transaction) -> Status {
    for (const auto& [reference, places] : found)
      REJOIN_TRY(record_places(transaction, reference, places));
    return {};
  });
}

Status Collector::sweep_some(Pass& pass) {
  Round& round = pass.round;
  for (std::size_t i = 0; i < entries_per_step; ++i) {
    if (!round.unswept && round.entries) {
      REJOIN_TRY_ASSIGN(round.unswept, round.entries->next(holdings_));
      if (!round.unswept) round.entries.reset();
    }
    if (!round.unswept) {
      REJOIN_TRY_ASSIGN(round.unswept, round.copies.next(holdings_));
    }
    if (!round.unswept) {
      if (round.slice.is_last()) return end_pass(pass);
      round = Round{round.slice.next()};
      return {};
    }
    REJOIN_TRY(sweep(pass, *round.unswept));
    round.unswept.reset();
  }
  return {};
}

// Both walks return a copy that has an entry. The walk of the catalog handles it if it is
// unreferenced, and the walk of the copies otherwise.
Status Collector::sweep(Pass& pass, const Reference& reference) {
  const Slice& slice = pass.round.slice;
  const bool is_from_catalog = pass.round.entries.has_value();
  const Digest id = attachment_id(reference);
  if (!slice.covers(id)) return {};
  if (slice.is_referenced(id)) return is_from_catalog ? Status() : keep(pass, reference);
  if (is_from_catalog && pass.serves_erasures) REJOIN_TRY(delete_if_erased(pass, reference));
  if (!pass.renews_candidates) return {};
  if (!is_from_catalog) {
    REJOIN_TRY_ASSIGN(const CatalogEntry entry, holdings_.entry(reference));
    if (entry.exists) return {};
  }
  if (slice.is_candidate(id)) {
    const Result<bool> is_deleted = delete_unless_renewed(reference);
    if (!is_deleted || *is_deleted) return is_deleted;
  }
  candidates_.add_next(id);
  return {};
}

Status Collector::delete_if_erased(const Pass& pass, const Reference& reference) {
  if (holdings_.copy_of(reference) == Holdings::Copy::none) return {};
  bool is_erased = false;
  bool is_before_scan = false;
  REJOIN_TRY(holdings_.read([&](const Document& document) {
    is_erased = read_entry(document, reference).is_erased;
    is_before_scan = is_erased && is_erasure_within(document, reference, pass.began);
  }));
  if (!is_erased) return {};
  if (!is_before_scan) {
    has_erasures_ = true;
    return {};
  }
  fetcher_.cancel(reference);
  return holdings_.remove(reference);
}

// Restores the entry if the catalog was cleared, or if only some of the references were erased.
Status Collector::keep(const Pass& pass, const Reference& reference) {
  if (!holdings_.has(reference)) return {};
  bool needs_renewal = false;
  Status read = holdings_.read([&](const Document& document) {
    const CatalogEntry entry = read_entry(document, reference);
    needs_renewal =
        !entry.exists || (entry.is_erased && is_entry_within(document, reference, pass.began));
  });
  if (!read || !needs_renewal) return read;
  return holdings_.write(
      [&](Transaction& transaction) { return renew_entry(transaction, reference); });
}

Result<bool> Collector::delete_unless_renewed(const Reference& reference) {
  const std::string& space = holdings_.space();
  bool is_garbage = false;
  Status removed;
  const Status ran = holdings_.with_space([&](Core& core, Now now) {
    is_garbage = found_by() && is_entry_within(core.document(space), reference, found_by()->began);
    if (!is_garbage || core.is_read_only(space)) return;
    const auto remove = [&](Transaction& transaction) {
      return remove_entry(transaction, reference);
    };
    removed = core.transact(space, "", "", remove, now);
  });
  if (!ran || !removed) return (ran ? removed : ran).error();
  if (!is_garbage) return false;
  fetcher_.cancel(reference);
  if (removed = holdings_.remove(reference); !removed) return removed.error();
  return true;
}

Status Collector::end_pass(const Pass& pass) {
  Status saved;
  if (pass.renews_candidates && candidates_.has_next()) {
    ScanInterval scan{pass.began, {}};
    Status marked = holdings_.read(
        [&](const Document& document) { scan.ended = document.clock_with_retired(); });
    if (marked) marked = set_stability_mark();
    if (!marked) return marked;
    saved = candidates_.replace(std::move(scan));
  } else if (pass.renews_candidates) {
    saved = candidates_.discard();
  }
  warn("a restart may delay the deletion of unreferenced attachments: ", saved);
  pass_.reset();
  return {};
}

}  // namespace rejoin::node::attachments
