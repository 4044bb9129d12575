#include "attachments/collector.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::attachments {
namespace {

constexpr int looks_per_forget_after = 8;
constexpr int sweeps_per_step = 256;
constexpr Micros step_pause = std::chrono::milliseconds(2);  // leaves the node's lock to others

}  // namespace

Collector::Collector(Holdings& holdings, Fetcher& fetcher)
    : holdings_(holdings), fetcher_(fetcher), due_(holdings.now() + pause()) {}

Micros Collector::pause() const {
  const CoreOptions& options = holdings_.options();
  return std::max<Micros>(options.forget_after / looks_per_forget_after, options.exchange_interval);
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
  if (status || status.error().code == ErrorCode::closed) return;
  holdings_.host().log(
      {log_warn, "attachment_waits", problem + status.error().to_string(), holdings_.space()});
}

Status Collector::set_stability_mark() const {
  return holdings_.host().with_core(
      [&](Core& core, Now now) { core.set_stability_mark(holdings_.space(), now); });
}

// After a restart, the wait for the history window continues, and that for stability begins again.
Status Collector::resume() {
  found_by_ = load_candidates(holdings_);
  Status resumed = found_by_ ? set_stability_mark() : discard_candidates(holdings_);
  has_resumed_ = resumed.ok();
  return resumed;
}

Status Collector::begin_pass() {
  if (holdings_.items().empty() && erased_.empty() && !found_by_) return {};
  const std::string& space = holdings_.space();
  Host& host = holdings_.host();
  const bool is_in_history = found_by_ && host.has_history_before(space, found_by_->ended);
  // A fetch can outlast the last change of the space.
  const bool has_unswept = std::ranges::any_of(
      holdings_.items(), [](const auto& item) { return !item.second.is_referenced; });
  return host.with_core([&](Core& core, Now /*now*/) {
    if (!core.has_space(space)) return;
    const Document& document = core.document(space);
    const bool renews = found_by_ ? core.is_mark_stable(space) && !is_in_history
                                  : has_unswept || document.fingerprint() != scanned_;
    if (!renews && erased_.empty()) return;
    if (renews) scanned_ = document.fingerprint();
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
  const Status ran = holdings_.host().with_core([&](Core& core, Now now) {
    is_garbage = found_by_ && core.has_space(space) &&
                 is_entry_within(core.document(space), reference, found_by_->began);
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
  warn("a restart may delay the deletion of unreferenced attachments: ", saved);
  pass_.reset();
  return {};
}

}  // namespace rejoin::node::attachments
