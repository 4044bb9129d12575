// Reading an archive.
#include <algorithm>
#include <set>
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"

namespace rejoin::node::history {
namespace {

bool has_dot(const Event& event, const Dot& dot) {
  return event.writer() == dot.replica && event.first() <= dot.sequence &&
         dot.sequence <= event.last();
}

std::vector<EventPtr> events_of(const std::vector<LinkedEvent>& linked) {
  std::vector<EventPtr> events;
  events.reserve(linked.size());
  for (const LinkedEvent& one : linked) events.push_back(one.event);
  return events;
}

}  // namespace

Clock Archive::clock(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  Clock clock;
  if (const ArchivedSpace* known = find_readable(space)) {
    for (const auto& [replica, writer] : known->writers) {
      if (writer.last > 0) clock.set(replica, writer.last);
    }
  }
  return clock;
}

Result<std::vector<Gap>> Archive::gaps(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  std::vector<Gap> gaps;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return gaps;
  auto written = file_->placed_gaps(*known);
  if (!written.ok()) return std::move(written).error();
  for (const PlacedGap& placed : *written) gaps.push_back(placed.gap);
  for (const NewGap& gap : known->new_gaps) gaps.push_back(gap.gap);
  return gaps;
}

Result<Archive::Places> Archive::touching(const std::string& space, std::span<const Path> wanted,
                                          ChunkId from) const {
  const std::lock_guard guard(mutex_);
  Places places;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return places;
  std::set<std::int64_t> numbers;
  for (const Path& place : wanted) {
    for (const std::int64_t one : places_of_interest(known->id, place)) numbers.insert(one);
  }
  for (const std::int64_t one : numbers) {
    auto chunks = file_->read_places(one, std::max(from, known->first_chunk()));
    if (!chunks.ok()) return std::move(chunks).error();
    places.chunks.insert(places.chunks.end(), chunks->begin(), chunks->end());
  }
  std::sort(places.chunks.begin(), places.chunks.end());
  places.chunks.erase(std::unique(places.chunks.begin(), places.chunks.end()), places.chunks.end());
  places.newest = events_of(known->newest);
  return places;
}

Result<Archive::Ground> Archive::ground(const std::string& space, std::span<const Path> places,
                                        const Clock& version) const {
  const std::lock_guard guard(mutex_);
  Ground ground;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return ground;
  const State* last = nullptr;
  for (const State& state : known->states) {
    if (version.includes(state.clock)) last = &state;
  }
  if (last == nullptr) return ground;
  auto document = file_->states->read(known->id, *last, places);
  if (!document.ok()) return std::move(document).error();
  return Ground{*std::move(document), last->clock, last->chunk};
}

Result<Archive::Places> Archive::beyond(const std::string& space, const Clock& clock, ChunkId least,
                                        std::int64_t chunks_max) const {
  const std::lock_guard guard(mutex_);
  Places places;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return places;
  auto from = file_->first_chunk_beyond(*known, clock);
  if (!from.ok()) return std::move(from).error();
  if (*from) {
    auto chunks = file_->read_places(place_below(known->id, {}),
                                     std::max({**from, known->first_chunk(), least}), chunks_max);
    if (!chunks.ok()) return std::move(chunks).error();
    places.chunks = *std::move(chunks);
    if (std::ssize(places.chunks) == chunks_max) return places;
  }
  places.are_all = true;
  places.newest = events_of(known->newest);
  return places;
}

Result<std::vector<EventPtr>> Archive::chunk(const std::string& space, ChunkId id) const {
  const auto read = [&]() -> Result<std::string> {
    const std::lock_guard guard(mutex_);
    REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
    if (known != nullptr && id < known->first_chunk()) {
      return make_error(ErrorCode::expired,
                        "these events have since left the history window; repeat the query",
                        "space " + space);
    }
    return file_->read_bytes(id);
  };
  // A chunk may be one event of many megabytes: who writes does not wait for all that is in it.
  const auto bytes = read();
  if (!bytes.ok()) return bytes.error();
  auto linked = decode_chunk(*bytes);
  if (!linked.ok()) return std::move(linked).error();
  return events_of(*linked);
}

bool Archive::wait_until(std::chrono::milliseconds timeout,
                         const std::function<bool()>& is_done) const {
  std::unique_lock lock(mutex_);
  if (is_done()) return true;
  grown_.wait_for(lock, timeout, [&] { return waits_ended_ || is_done(); });
  return !waits_ended_;
}

void Archive::wait_beyond(const std::string& space, const Clock& clock,
                          std::chrono::milliseconds timeout) const {
  if (timeout.count() <= 0) return;
  wait_until(timeout, [&] {
    const ArchivedSpace* known = find_readable(space);
    return known == nullptr || std::ranges::any_of(known->writers, [&](const auto& entry) {
             return entry.second.last > clock.get(entry.first);
           });
  });
}

std::uint64_t Archive::gaps_found(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  const ArchivedSpace* known = find_readable(space);
  return known == nullptr ? 0 : known->gaps_found;
}

void Archive::note_gaps_asked(const std::string& space, std::uint64_t found) {
  const std::lock_guard guard(mutex_);
  if (ArchivedSpace* known = find_readable(space)) known->gaps_asked = found;
  grown_.notify_all();
}

bool Archive::is_backfilling(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  const ArchivedSpace* known = find_readable(space);
  return known != nullptr && known->gaps_asked < known->gaps_found;
}

bool Archive::wait_for_backfill(const std::string& space, std::chrono::milliseconds timeout) const {
  return wait_until(timeout, [&] {
    const ArchivedSpace* known = find_readable(space);
    return known == nullptr || known->gaps_asked >= known->gaps_found;
  });
}

bool Archive::wait_for_fill(std::chrono::milliseconds timeout) const {
  std::optional<std::uint64_t> before;
  return wait_until(timeout,
                    [&] { return std::exchange(before, fills_).value_or(fills_) != fills_; });
}

void Archive::end_waits() {
  const std::lock_guard guard(mutex_);
  waits_ended_ = true;
  grown_.notify_all();
}

Result<EventPtr> Archive::event(const std::string& space, const Dot& dot) const {
  EventPtr newest;
  const auto read = [&]() -> Result<std::string> {
    const std::lock_guard guard(mutex_);
    REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
    if (known == nullptr) return std::string();
    const auto writer = known->writers.find(dot.replica);
    if (writer == known->writers.end() || dot.sequence <= writer->second.cut.last) {
      return std::string();
    }
    for (const LinkedEvent& linked : known->newest) {
      if (has_dot(*linked.event, dot)) newest = linked.event;
    }
    if (newest) return std::string();
    auto spans = file_->spans_from(writer->second, dot.sequence, 1);
    if (!spans.ok()) return std::move(spans).error();
    if (spans->empty() || dot.sequence < spans->front().first) return std::string();
    return file_->read_bytes(spans->front().chunk);
  };
  const auto bytes = read();
  if (!bytes.ok()) return bytes.error();
  return newest || bytes->empty() ? Result<EventPtr>(newest) : event_in_chunk(*bytes, dot);
}

// The last write that was made by then. A writer's times grow, but for one whose clock was ahead
// and was put right: then what came before that was made by then, too.
Result<Sequence> Archive::last_until(const std::string& space, const ReplicaId& replica,
                                     HybridTime time) const {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return Sequence{0};
  const auto found = known->writers.find(replica);
  if (found == known->writers.end()) return Sequence{0};
  Sequence last = 0;
  for (const LinkedEvent& linked : known->newest) {
    const Event& event = *linked.event;
    if (event.writer() == replica && event.time() <= time) last = event.last();
  }
  if (last > 0) return last;
  Sequence low = found->second.cut.last;
  sqlite::Statement& query = file_->statements->span_until;
  auto row = query.bind(1, found->second.id).bind(2, static_cast<std::int64_t>(time.value)).step();
  if (!row.ok()) return std::move(row).error();
  if (*row) low = std::max(low, static_cast<Sequence>(query.integer(0)));
  query.reset();
  // Here are all spans up to `low`; the next one may have begun in time.
  auto next = file_->spans_from(found->second, low + 1, 1);
  if (!next.ok()) return std::move(next).error();
  if (next->empty()) return low;
  auto events = file_->read_chunk(next->front().chunk);
  if (!events.ok()) return std::move(events).error();
  for (const LinkedEvent& linked : *events) {
    const Event& event = *linked.event;
    if (event.writer() == replica && event.time() <= time) low = std::max(low, event.last());
  }
  return low;
}

Result<Clock> Archive::seen(const std::string& space, const ReplicaId& replica,
                            Sequence last) const {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return Clock();
  const auto writer = known->writers.find(replica);
  if (writer == known->writers.end()) return Clock();
  return file_->seen_at(*known, writer->second, last);
}

Result<Heads> Archive::heads(const std::string& space) const {
  Heads heads;
  auto missing = gaps(space);
  if (!missing.ok()) return std::move(missing).error();
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known != nullptr) {
    for (const auto& [replica, writer] : known->writers) {
      const bool whole =
          !writer.cut.anew && std::none_of(missing->begin(), missing->end(),
                                           [&](const Gap& gap) { return gap.writer == replica; });
      auto old = file_->stale(writer);
      if (!old.ok()) return std::move(old).error();
      if (whole && !*old && writer.last > 0)
        heads.emplace(replica, ChainHead{writer.last, writer.link});
    }
  }
  return heads;
}

}  // namespace rejoin::node::history
