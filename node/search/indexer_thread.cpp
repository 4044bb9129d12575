// The indexer's thread. It takes turns among the indexes that have work, a few milliseconds each.
#include <algorithm>

#include "search/failure.h"
#include "search/indexer.h"

namespace rejoin::node::search {
namespace {

constexpr std::chrono::milliseconds retry_pause_min{250};
constexpr std::chrono::milliseconds retry_pause_max{8000};
constexpr std::chrono::milliseconds pause_between_rounds{200};

using Moment = Indexer::TimePoint;

Moment round_due(const Indexer::Entry& entry) {
  if (entry.running_since) return entry.last_turn;
  if (!entry.next_since) return Moment::max();
  return entry.waiters > 0 && !entry.error ? entry.last_turn : std::max(entry.due, entry.last_turn);
}

Moment turn_due(const Indexer::EntryPtr& entry) {
  return entry->index->needs_graph() ? entry->last_turn : round_due(*entry);
}

}  // namespace

void Indexer::run() {
  std::unique_lock lock(mutex_);
  while (!is_stopped_) {
    if (!chores_.empty()) {
      do_chore(lock);
      continue;
    }
    std::erase_if(active_, [](const EntryPtr& entry) { return turn_due(entry) == Moment::max(); });
    if (active_.size() <= pinning_indexes_max / 4 && std::exchange(has_behind_, false)) {
      lock.unlock();
      wake_behind();
      lock.lock();
      continue;
    }
    if (active_.empty()) {
      has_work_.wait(lock);
      continue;
    }
    const EntryPtr entry = std::ranges::min(active_, {}, turn_due);
    if (const Moment due = turn_due(entry); due > std::chrono::steady_clock::now()) {
      has_work_.wait_until(lock, due);
      continue;
    }
    lock.unlock();
    work_on(entry);
    lock.lock();
    entry->last_turn = std::chrono::steady_clock::now();
    if (entry->is_idle()) entry->pin.reset();
    has_progressed_.notify_all();
  }
}

void Indexer::do_chore(std::unique_lock<std::mutex>& lock) {
  const Chore& chore = chores_.front();
  lock.unlock();
  const Status done = attempt(chore.run);
  if (!done) log_({log_error, "index_failed", done.error().to_string(), chore.space});
  lock.lock();
  if (!done) deletion_error_ = done.error();  // the next start or wake tries again
  chores_.pop_front();
  ++chores_done_;
  has_progressed_.notify_all();
}

void Indexer::wake_behind() {
  const Status woken = attempt([&] {
    const std::vector<std::string> spaces = must(behind_.spaces(pinning_indexes_max / 2));
    const NodeHandle keeps_alive = node();
    for (const std::string& space : spaces) {
      (void)pin_(space);  // a space that cannot be loaded catches up when it can
      must(behind_.remove(space));
    }
    const std::lock_guard guard(mutex_);
    has_behind_ = has_behind_ || !spaces.empty();
  });
  if (!woken && woken.error().code != ErrorCode::closed)
    log_({log_error, "index_failed", woken.error().to_string()});
}

void Indexer::work_on(const EntryPtr& entry) {
  note_open(entry);
  bool is_damage = false;
  const Status outcome = attempt([&] {
    try {
      run_round(*entry);
      if (entry->index->needs_graph()) entry->index->extend_graph();
    } catch (const Damage&) {
      is_damage = true;
      throw;
    }
  });
  if (!outcome) recover(entry, outcome.error(), is_damage);
}

void Indexer::run_round(Entry& entry) {
  const Space open_space = space(entry.space);
  std::unique_lock lock(mutex_);
  if (round_due(entry) > std::chrono::steady_clock::now()) return;
  if (!entry.running_since) {
    entry.running = std::exchange(entry.next, {.erasures = entry.next.erasures});
    entry.running_since = std::exchange(entry.next_since, std::nullopt);
    const bool is_damaged = std::exchange(entry.is_damaged, false);
    lock.unlock();
    if (is_damaged) throw Damage(make_error(ErrorCode::corrupt, "a search found the file damaged"));
    if (entry.needs_listing) files_.add(entry.space, entry.index->path());
    entry.needs_listing = false;
    const bool is_clean = entry.index->begin_round(open_space, entry.running);
    lock.lock();
    if (is_clean) entry.scrubbed = entry.running.erasures;
  }
  lock.unlock();
  if (!entry.index->continue_round(open_space)) return;
  lock.lock();
  entry.scrubbed = std::exchange(entry.running, {}).erasures;
  entry.running_since.reset();
  entry.due = std::chrono::steady_clock::now() + pause_between_rounds;
  entry.retry_pause = {};
  entry.is_built = true;
  if (!std::exchange(entry.error, std::nullopt)) return;
  lock.unlock();
  log_({log_info, "index_recovered", "the index " + entry.name + " is up to date again",
        entry.space});
}

// Repeats the round later. A file that is damaged, or that an erasure waits for, is deleted first.
void Indexer::recover(const EntryPtr& entry, const Error& error, bool is_damage) {
  std::unique_lock lock(mutex_);
  if (is_stopped_ || entry->is_retired) return;
  const std::string erasures = entry->next.erasures;
  const bool must_discard = is_damage || entry->scrubbed != erasures;
  const bool is_news = !entry->error;
  // The first damage is repaired at once, and queries wait for that.
  if (!is_damage || entry->retry_pause.count() > 0) entry->error = error;
  entry->retry_pause = std::clamp(2 * entry->retry_pause, retry_pause_min, retry_pause_max);
  entry->due = std::chrono::steady_clock::now() + entry->retry_pause;
  entry->next.subtrees.merge(entry->running.subtrees);
  if (must_discard || !entry->is_built) entry->next.subtrees = {""};
  if (entry->running_since) entry->next_since = entry->running_since;
  if (!entry->next_since) entry->next_since = std::chrono::steady_clock::now();
  entry->running_since.reset();
  entry->running = {};
  entry->is_built = entry->is_built && !must_discard;
  lock.unlock();
  if (is_news) {
    log_({is_damage ? log_warn : log_error, "index_failed",
          "cannot update the index " + entry->name + ": " + error.to_string(), entry->space});
  }
  if (!must_discard) return;
  const Status discarded = attempt([&] { entry->index->discard(); });
  lock.lock();
  if (discarded) entry->scrubbed = erasures;
}

}  // namespace rejoin::node::search
