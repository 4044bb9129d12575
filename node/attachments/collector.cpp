#include "attachments/collector.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::attachments {
namespace {

constexpr int looks_per_forget_after = 8;
constexpr int sweeps_per_step = 256;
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
  schedule.scanned = found_by_ ? StateHash() : scanned_;
  schedule.marked_by = found_by_ ? process_id(holdings_.options()) : 0;
  if (!found_by_ && (holdings_.items().empty() || state == scanned_))
    return std::optional<std::uint64_t>();
  // A scan that is overdue waits for a backup.
  const Micros left = due_ > holdings_.now() ? due_ - holdings_.now() : pause();
  // Rounding errors must not cause a write.
  const Micros stored = time_until(schedule.scan_at, wall, 2 * pause());
  if (stored == Micros{0} || std::chrono::abs(stored - left) > pause() / looks_per_forget_after)
    schedule.scan_at = wall_after(wall, left);
  // The history may keep the candidates for ever.
  const bool is_slow = found_by_ && awaits_only_history_;
  return std::optional(is_slow ? wall_after(wall, looks_per_forget_after * pause())
                               : schedule.scan_at);
}

void Collector::erase(const Reference& reference) {
  erased_.insert(reference);
  due_ = std::min(due_, holdings_.now());
}

void Collector::tick() {
  if (due_ > holdings_.now()) return;
  const auto mark = [&](std::string_view bytes) {
    find_references(bytes, [&](const Reference& reference) {
      const auto item = holdings_.items().find(reference);
      if (item != holdings_.items().end()) item->second.is_referenced = true;
    });
  };
  Status done;
  if (!pass_) {
    if (!has_resumed_) done = resume();
    if (done) done = begin_pass();
  } else if (ValueScan& scan = pass_->scan; !scan.is_done()) {
    done = holdings_.read([&](const Document& document) { scan.step(document, mark); });
  } else {
    done = sweep_some(*pass_);
  }
  const bool has_work = pass_ || !erased_.empty();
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
  found_by_ = load_candidates(holdings_);
  Status resumed;
  if (!found_by_) resumed = discard_candidates(holdings_);
  if (found_by_ && !has_mark_) resumed = set_stability_mark();
  has_resumed_ = resumed.ok();
  return resumed;
}

Status Collector::begin_pass() {
  if (holdings_.items().empty() && erased_.empty() && !found_by_) return {};
  const std::string& space = holdings_.space();
  const bool is_in_history =
      found_by_ && holdings_.host().has_history_before(space, found_by_->ended);
  return holdings_.with_space([&](Core& core, Now /*now*/) {
    const Document& document = core.document(space);
    awaits_only_history_ = is_in_history && core.is_mark_stable(space);
    // The state covers the items, because a fetch can outlast the last change of the space.
    const bool renews = found_by_ ? core.is_mark_stable(space) && !is_in_history
                                  : holdings_.state(document) != scanned_;
    if (!renews && erased_.empty()) return;
    if (renews) scanned_ = holdings_.state(document);
    for (auto& [reference, item] : holdings_.items()) item.is_referenced = false;
    pass_ = Pass{ValueScan({}, std::string(attachments_map)), document.clock_with_retired(),
                 std::exchange(erased_, {}), renews};
  });
}

Status Collector::sweep_some(Pass& pass) {
  auto& items = holdings_.items();
  for (int i = 0; i < sweeps_per_step; ++i) {
    const auto next = pass.swept ? items.upper_bound(*pass.swept) : items.begin();
    if (next == items.end()) return end_pass(pass);
    const Reference reference = next->first;
    if (Status swept = sweep(pass, reference, next->second); !swept) return swept;
    pass.swept = reference;
  }
  return {};
}

Status Collector::sweep(Pass& pass, const Reference& reference, Holdings::Item& item) {
  if (item.is_referenced) {
    item.is_candidate = false;
    return keep(pass, reference);
  }
  if (pass.erased.contains(reference)) {
    const Result<CatalogEntry> entry = holdings_.entry(reference);
    if (!entry) return entry.error();
    if (entry->is_erased) {
      if (Status removed = holdings_.remove(reference); !removed) return removed;
    }
  }
  if (!pass.renews_candidates) return {};
  if (item.is_candidate) {
    const Result<bool> is_deleted = delete_unless_renewed(reference);
    if (!is_deleted || *is_deleted) return is_deleted;
  }
  item.is_candidate = pass.found_candidates = true;
  return {};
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
    is_garbage = found_by_ && is_entry_within(core.document(space), reference, found_by_->began);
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
  holdings_.items().erase(reference);
  return true;
}

Status Collector::end_pass(const Pass& pass) {
  Status saved;
  if (pass.renews_candidates && pass.found_candidates) {
    ScanInterval scan{pass.began, {}};
    Status marked = holdings_.read(
        [&](const Document& document) { scan.ended = document.clock_with_retired(); });
    if (marked) marked = set_stability_mark();
    if (!marked) return marked;
    saved = save_candidates(holdings_, found_by_.emplace(std::move(scan)));
  } else if (pass.renews_candidates) {
    found_by_.reset();
    saved = discard_candidates(holdings_);
  }
  if (pass.renews_candidates) has_saved_ = saved.ok();
  warn("a restart may delay the deletion of unreferenced attachments: ", saved);
  pass_.reset();
  return {};
}

}  // namespace rejoin::node::attachments
