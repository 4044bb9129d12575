// A window of a space's history: what is older leaves, and the state that it led to stays.
//
// The storage's checkpoints bring that state (states.h). Of these some are kept in each window,
// and the history begins with one of them: when all before the next is older than the window, it
// begins with that. Then the chunks before it go, a few at a time.
//
// Two other designs were weighed. Cells at the beginning that take in the events which leave would
// need less room, by what changed within the window; but a node is told states as well as events,
// and what it has forgotten by then of removals depends on what its peers have seen: a second
// replica, which forgets at other times than the first, would have to be right. To answer for no
// place that was written before the window costs nothing, and leaves out what was set long ago and
// still holds.
#include <algorithm>
#include <limits>
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::node::history {
namespace {

constexpr std::size_t writers_a_turn = 16;
constexpr std::size_t unseen_max =
    64;  // ids; beyond them a writer counts as if it had seen nothing
constexpr std::int64_t window_chunks_a_turn = 32;

// Whether one state is at least a step of the window later than another. One that seems to be
// earlier by as much is, too: the clock was ahead and was put right.
bool is_step(const HistoryPolicy& policy, HybridTime from, HybridTime to, std::uint64_t written) {
  const auto age = static_cast<std::uint64_t>(policy.age.count());
  const std::uint64_t apart = to > from ? to.millis() - from.millis() : from.millis() - to.millis();
  return (age > 0 && apart >= age / steps_a_window) ||
         (policy.bytes > 0 && written >= policy.bytes / steps_a_window);
}

Status write_cut(ArchiveFile& file, ArchivedSpace& space, const State& state) {
  auto gaps = file.placed_gaps(space);
  if (!gaps.ok()) return std::move(gaps).error();
  std::erase_if(*gaps, [&](const PlacedGap& g) { return !state.clock.includes(g.gap.end()); });
  std::map<ReplicaId, Cut> cuts;
  const auto write = [&]() -> Status {
    for (const auto& [replica, last] : state.clock) {
      const ArchivedWriter& writer = space.writers.at(replica);
      Cut cut = writer.cut;
      cut.anew |= std::ranges::any_of(
          *gaps, [&](const PlacedGap& placed) { return placed.gap.writer == replica; });
      if (last > std::exchange(cut.last, last)) {
        auto link = file.link_after(writer, last);
        if (!link.ok()) return std::move(link).error();
        cut.link = *link;
      }
      const std::optional<Clock>& unseen = space.unseen.at(replica);
      const std::string encoded = unseen ? unseen->encoded() : std::string();
      sqlite::Statement& put = file.statements->put_cut;
      put.bind(1, writer.id)
          .bind(2, static_cast<std::int64_t>(last))
          .bind_blob(3, cut.link.view())
          .bind(4, cut.anew ? 1 : 0);
      unseen ? put.bind_blob(5, encoded) : put.bind_null(5);
      if (auto status = put.run(); !status.ok()) return status;
      cuts.emplace(replica, std::move(cut));
    }
    for (const PlacedGap& placed : *gaps) {
      if (auto status = file.drop_gap(space, placed.gap); !status.ok()) return status;
    }
    for (const State& before : space.states) {
      if (before.number == state.number) break;
      if (auto status = file.states->drop(space.id, before); !status.ok()) return status;
    }
    return file.statements->set_base.bind(1, state.number).bind(2, space.id).run();
  };
  if (auto status = file.in_transaction(write); !status.ok()) return status;
  for (auto& [replica, cut] : cuts) {
    ArchivedWriter& writer = space.writers.at(replica);
    writer.cut = std::move(cut);
    if (writer.last == writer.cut.last) writer.seen.reset();  // most never write again
  }
  std::erase_if(space.states,
                [number = state.number](const State& s) { return s.number < number; });
  space.begins_later = true;
  space.unseen.clear();
  space.cutting_at = 0;
  space.swept_to.emplace();
  return {};
}

// Finds out, some writers at a time, what is to be remembered of those events; then the history
// begins behind them. False when that has to wait.
Result<bool> cut(ArchiveFile& file, ArchivedSpace& space, const State& state) {
  for (const auto& [replica, writer] : space.writers) {
    auto old = file.stale(writer);
    if (!old.ok()) return std::move(old).error();
    if (*old) return false;
  }
  if (std::exchange(space.cutting_at, state.number) != state.number) space.unseen.clear();
  std::size_t turn = 0;
  for (const auto& [replica, last] : state.clock) {
    if (space.unseen.contains(replica)) continue;
    if (++turn > writers_a_turn) return true;
    auto seen = file.seen_at(space, space.writers.at(replica), last);
    if (!seen.ok()) return std::move(seen).error();
    std::optional<Clock>& unseen = space.unseen[replica] = state.clock.beyond(*seen);
    if (unseen->size() > unseen_max) unseen.reset();
  }
  if (auto status = write_cut(file, space, state); !status.ok()) return std::move(status).error();
  return true;
}

// Some of the chunks before the beginning. False when there are none.
Result<bool> drop_left(ArchiveFile& file, ArchivedSpace& space) {
  auto chunks = file.read_places(place_below(space.id, {}), 0, window_chunks_a_turn);
  if (!chunks.ok()) return std::move(chunks).error();
  std::erase_if(*chunks, [&](ChunkId id) { return id >= space.first_chunk(); });
  if (chunks->empty()) return false;
  const auto drop = [&]() -> Status {
    for (const ChunkId id : *chunks) {
      auto events = file.read_chunk(id);
      if (!events.ok()) return std::move(events).error();
      if (auto status = file.drop_chunk(space, id, *events); !status.ok()) return status;
    }
    return {};
  };
  if (auto status = file.in_transaction(drop); !status.ok()) return std::move(status).error();
  return true;
}

std::optional<HybridTime> next_move(const ArchivedSpace& space) {
  if ((space.begins_later && space.swept_to) || space.next_base() != nullptr) return HybridTime();
  const auto age = static_cast<std::uint64_t>(space.policy.age.count());
  if (age == 0) return std::nullopt;
  const Clock trimmed = space.begins_later ? space.states.front().clock : Clock();
  std::optional<HybridTime> oldest;
  for (const State& state : space.states) {
    if (!trimmed.includes(state.clock)) oldest = std::min(oldest.value_or(state.time), state.time);
  }
  if (!oldest) return std::nullopt;
  // The window begins at a whole millisecond, and the state may lie within it.
  const HybridTime latest{std::numeric_limits<std::uint64_t>::max()};
  return HybridTime::from_millis(std::min(oldest->millis() + age + 1, latest.millis()));
}

}  // namespace

// ---- What is kept ----

HistoryPolicy Archive::policy(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  const ArchivedSpace* known = find_readable(space);
  return known == nullptr ? HistoryPolicy(false) : known->policy;
}

Status Archive::set_policy(const std::string& space, const HistoryPolicy& policy) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find(space));
  REJOIN_ASSERT(known != nullptr && policy.is_kept());
  if (known->policy == policy) return {};
  needs_sync_ = true;
  auto status = file_->statements->set_policy.bind(1, policy.age.count())
                    .bind(2, static_cast<std::int64_t>(policy.bytes))
                    .bind(3, known->id)
                    .run();
  if (status.ok()) known->policy = policy;
  return status;
}

std::optional<HistoryStart> Archive::start(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  const ArchivedSpace* known = find_readable(space);
  if (known == nullptr || !known->begins_later) return std::nullopt;
  return HistoryStart{known->states.front().clock, known->states.front().time};
}

// ---- Checkpoints of the storage ----

Archive::Checkpoint Archive::wanted_checkpoint(const std::string& space, HybridTime now) const {
  const std::lock_guard guard(mutex_);
  const ArchivedSpace* known = find_kept(space);
  if (known == nullptr || !known->policy.is_window()) return Checkpoint::none;
  if (!known->is_followed) return Checkpoint::whole;
  const State* last = known->states.empty() ? nullptr : &known->states.back();
  const bool is_news = std::ranges::any_of(known->writers, [&](const auto& entry) {
    return entry.second.last > (last == nullptr ? 0 : last->clock.get(entry.first));
  });
  const auto is_due = [&] {
    return last == nullptr || known->has_gap_since_state ||
           is_step(known->policy, last->time, now, known->written - last->written);
  };
  return is_news && is_due() ? Checkpoint::of_changes : Checkpoint::none;
}

Status put_state(ArchiveFile& file, ArchivedSpace& space, const CheckpointRecord& checkpoint) {
  if (!space.policy.is_window() || !checkpoint.archived) space.is_followed = false;
  if (!checkpoint.archived || !space.policy.is_window()) return {};
  if (!space.is_followed && !checkpoint.whole) return {};
  std::vector<State> kept = space.states;
  State state;
  state.number = kept.empty() ? 1 : kept.back().number + 1;
  if (!space.last_is_confirmed) {  // the storage did not take it; it comes again
    state.number = kept.back().number;
    kept.pop_back();
  }
  state.whole = checkpoint.whole || kept.empty() ? state.number : kept.back().whole;
  state.chunk = file.last_chunk + 1;
  state.time = checkpoint.last_time;
  state.written = space.written;
  state.header = hash_bytes(checkpoint.header);
  state.hash = checkpoint.hash;
  for (const auto& [replica, writer] : space.writers) {
    if (writer.last > 0) state.clock.set(replica, writer.last);
  }
  const auto put = [&]() -> Status {
    // Of those in between only some are kept. (The last one is, until the storage has this one.)
    for (std::size_t i = 1; i + 1 < kept.size();) {
      const State& before = kept[i - 1];
      const State& after = kept[i + 1];
      if (is_step(space.policy, before.time, after.time, after.written - before.written)) {
        ++i;
        continue;
      }
      if (auto status = file.states->drop(space.id, kept[i]); !status.ok()) return status;
      kept.erase(kept.begin() + static_cast<std::ptrdiff_t>(i));
    }
    return file.states->put(space.id, state, checkpoint, kept);
  };
  if (auto status = file.in_transaction(put); !status.ok()) return status;
  kept.push_back(std::move(state));
  space.states = std::move(kept);
  space.is_followed = true;
  space.last_is_confirmed = false;
  space.has_gap_since_state = false;
  return {};
}

// ---- Letting go ----

Archive::WindowDue Archive::window_due(const std::string& name) const {
  const std::lock_guard guard(mutex_);
  const ArchivedSpace* space = find_kept(name);
  if (space == nullptr) return {};
  return {next_move(*space), space->policy.is_window() && !space->is_followed};
}

Result<bool> Archive::move_window(const std::string& name, HybridTime now) {
  const std::lock_guard guard(mutex_);
  ArchivedSpace* space = find_kept(name);
  if (space == nullptr) return false;
  const auto age = static_cast<std::uint64_t>(space->policy.age.count());
  space->window_begins = HybridTime::from_millis(now.millis() - std::min(age, now.millis()));
  if (age == 0) space->window_begins = {};
  if (const State* base = space->next_base()) {
    auto more = cut(*file_, *space, *base);
    if (!more.ok() || *more) return more;
  }
  if (!space->begins_later) return false;
  auto more = drop_left(*file_, *space);
  if (!more.ok() || *more || !space->swept_to) return more;
  std::optional<std::string> next;
  const auto sweep = [&]() -> Status {
    auto swept = file_->states->sweep(space->id, *space->swept_to, space->states);
    if (!swept.ok()) return std::move(swept).error();
    next = *std::move(swept);
    if (next) return {};
    return file_->statements->set_swept.bind(1, space->states.front().number)
        .bind(2, space->id)
        .run();
  };
  if (auto status = file_->in_transaction(sweep); !status.ok()) return std::move(status).error();
  space->swept_to = std::move(next);
  return true;
}

}  // namespace rejoin::node::history
