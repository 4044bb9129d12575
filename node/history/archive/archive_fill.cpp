// Events that came late to an archive: what others are given, and where they are put here.
//
// The order of chunks stays one in which every event comes after what it depends on: where writes
// came without their events, a stretch of chunk numbers was kept free, and the state that brought
// them had all that they depend on. What comes behind in a writer's chain has other links from then
// on, and its writer had seen more; both are computed anew a few chunks at a time.
#include <algorithm>
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::node::history {
namespace {

constexpr std::int64_t chunks_given_max = 256;  // are read for one answer
constexpr std::size_t spans_renewed_max = 64;   // in one transaction

Error not_wanted(const Event& event, const char* why) {
  return make_error(ErrorCode::malformed,
                    "backfilled event " + event.id().to_string() + ", " + why);
}

// A node with a window fetches only what it has missed since its history began. It would otherwise
// ask for all that ever was when it joins.
Result<bool> is_in_window(ArchiveFile& file, const ArchivedSpace& space, ChunkId hole) {
  if (!space.policy.is_window()) return true;
  if (hole < space.first_chunk()) return false;
  if (space.begins_later && !space.states.front().clock.empty()) return true;
  sqlite::Statement& query = file.statements->last_before;
  REJOIN_TRY_ASSIGN(const bool has_earlier,
                    query.bind(1, place_below(space.id, {})).bind(2, hole).step());
  query.reset();
  return has_earlier;
}

// What is still missing in a hole, while events are placed in it.
class OpenHole {
 public:
  OpenHole(const ArchivedSpace& space, ChunkId hole, const std::vector<PlacedGap>& gaps)
      : space_(space) {
    for (const PlacedGap& placed : gaps) {
      if (placed.chunk == hole) {
        here_.emplace(placed.gap.writer, placed.gap);
      } else if (placed.chunk.value_or(hole) >= hole) {
        const auto [it, added] = later_.try_emplace(placed.gap.writer, placed.gap.first);
        if (!added) it->second = std::min(it->second, placed.gap.first);
      }
    }
  }

  const std::map<ReplicaId, Gap>& gaps() const { return here_; }

  // Returns why the event cannot be placed next, or null if it has been placed.
  const char* place(const Event& event) {
    const auto gap = here_.find(event.writer());
    if (gap == here_.end() || event.first() != gap->second.first ||
        event.last() > gap->second.last) {
      return "is not its writer's next event";
    }
    for (const auto& [id, sequence] : event.dependencies()) {
      const auto writer = space_.writers.find(id);
      const bool known = writer != space_.writers.end() && sequence <= writer->second.last;
      const auto open = here_.find(id);
      const auto behind = later_.find(id);
      const bool missing = (open != here_.end() && open->second.first <= sequence &&
                            open->second.first <= open->second.last) ||
                           (behind != later_.end() && behind->second <= sequence);
      if (!known || missing) return "depends on missing events";
    }
    gap->second.first = event.last() + 1;
    return nullptr;
  }

 private:
  const ArchivedSpace& space_;
  std::map<ReplicaId, Gap> here_;
  std::map<ReplicaId, Sequence> later_;  // the first write of each that is missing behind this hole
};

Status close_gaps(ArchiveFile& file, ArchivedSpace& space, ChunkId hole, ChunkId next,
                  const std::vector<PlacedGap>& gaps, const Clock& reached) {
  for (const auto& [gap, chunk] : gaps) {
    const Sequence filled = reached.get(gap.writer);
    if (chunk != hole || filled == 0) continue;
    const ArchivedWriter& writer = space.writers.at(gap.writer);
    const auto last = static_cast<std::int64_t>(gap.last);
    const auto behind = static_cast<std::int64_t>(filled) + 1;
    auto status =
        filled < gap.last
            ? file.statements->narrow_gap.bind(1, behind).bind(2, writer.id).bind(3, last).run()
            : file.statements->drop_gap.bind(1, writer.id).bind(2, last).run();
    if (!status.ok()) return status;
    if (filled < gap.last || writer.last == gap.last) continue;
    status = file.statements->put_stale.bind(1, writer.id).bind(2, behind).bind(3, behind).run();
    if (!status.ok()) return status;
  }
  return file.statements->move_gaps.bind(1, next).bind(2, hole).run();
}

Status renew_span(ArchiveFile& file, const ArchivedSpace& space, const ArchivedWriter& writer,
                  const Span& span, Digest& link, Clock& seen) {
  auto events = file.read_chunk(span.chunk);
  if (!events.ok()) return std::move(events).error();
  for (LinkedEvent& linked : *events) {
    const Event& event = *linked.event;
    if (event.writer() != writer.replica) continue;
    link = next_link(link, digest_of(event));
    linked.link = beginning(link);
    seen.join(event.dependencies());
    seen.advance(event.id());
  }
  auto status = file.change_chunk(space, span.chunk, *events);
  if (!status.ok()) return status;
  const std::string had_seen = span.seen ? seen.encoded() : std::string();
  sqlite::Statement& change = file.statements->change_span;
  change.bind_blob(1, link.view()).bind(3, writer.id).bind(4, static_cast<std::int64_t>(span.last));
  if (span.seen) {
    change.bind_blob(2, had_seen);
  } else {
    change.bind_null(2);
  }
  return change.run();
}

Result<bool> renew_links_of(ArchiveFile& file, ArchivedSpace& space, ArchivedWriter& writer,
                            Stale stale) {
  auto link = file.link_after(writer, stale.next - 1);
  if (!link.ok()) return std::move(link).error();
  auto seen = file.seen_at(space, writer, stale.next - 1);
  if (!seen.ok()) return std::move(seen).error();
  bool done = false;
  const auto write = [&]() -> Status {
    auto spans = file.spans_from(writer, stale.next, spans_renewed_max);
    if (!spans.ok()) return std::move(spans).error();
    done = spans->size() < spans_renewed_max;
    for (const Span& span : *spans) {
      // Behind the next gap a chain begins anew.
      if (span.first != stale.next) {
        done = true;
        break;
      }
      if (auto status = renew_span(file, space, writer, span, *link, *seen); !status.ok())
        return status;
      stale.next = span.last + 1;
    }
    if (done) return file.statements->drop_stale.bind(1, writer.id).run();
    return file.statements->put_stale.bind(1, writer.id)
        .bind(2, static_cast<std::int64_t>(stale.first))
        .bind(3, static_cast<std::int64_t>(stale.next))
        .run();
  };
  if (auto status = file.in_transaction(write); !status.ok()) return std::move(status).error();
  if (!done) return true;
  for (LinkedEvent& linked : space.newest) {
    const Event& event = *linked.event;
    if (event.writer() != writer.replica || event.first() != stale.next) continue;
    *link = next_link(*link, digest_of(event));
    linked.link = beginning(*link);
    space.newest_links.at(event.id()) = *link;
    stale.next = event.last() + 1;
  }
  if (stale.next == writer.last + 1) writer.link = *link;
  writer.seen.reset();
  return true;
}

}  // namespace

Result<std::vector<Archive::Hole>> Archive::holes(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  std::vector<Hole> holes;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return holes;
  auto gaps = file_->placed_gaps(*known);
  if (!gaps.ok()) return std::move(gaps).error();
  std::map<ChunkId, std::vector<Gap>> by_chunk;
  for (const PlacedGap& placed : *gaps) {
    if (placed.chunk) by_chunk[*placed.chunk].push_back(placed.gap);
  }
  for (auto& [chunk, missing] : by_chunk) {
    auto wanted = is_in_window(*file_, *known, chunk);
    if (!wanted.ok()) return std::move(wanted).error();
    if (*wanted) holes.push_back({chunk, std::move(missing)});
  }
  return holes;
}

void Archive::give_up(const std::string& space, ChunkId hole) {
  const std::lock_guard guard(mutex_);
  ArchivedSpace* known = find_readable(space);
  if (known == nullptr || !known->lost_holes.insert(hole).second) return;
  ++fills_;
  grown_.notify_all();
}

Result<std::vector<Archive::KnownGap>> Archive::known_gaps(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  std::vector<KnownGap> gaps;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return gaps;
  REJOIN_TRY_ASSIGN(const std::vector<PlacedGap> written, file_->placed_gaps(*known));
  for (const auto& [gap, chunk] : written) {
    bool is_awaited = chunk && !known->lost_holes.contains(*chunk);
    if (is_awaited) {
      REJOIN_TRY_ASSIGN(is_awaited, is_in_window(*file_, *known, *chunk));
    }
    gaps.push_back({gap, is_awaited});
  }
  for (const NewGap& gap : known->new_gaps) gaps.push_back({gap.gap, gap.placed});
  return gaps;
}

Result<std::vector<Gap>> Archive::sync_and_list_missing(const std::string& space) {
  REJOIN_TRY_ASSIGN(std::vector<Gap> missing, gaps(space));
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return make_error(ErrorCode::busy, "the history has not begun yet", space);
  for (const auto& [replica, writer] : known->writers) {
    if (writer.cut.last > 0) missing.push_back({replica, 1, writer.cut.last});
  }
  REJOIN_TRY(sync_locked());
  return missing;
}

Result<std::vector<EventPtr>> Archive::give(const std::string& space,
                                            const std::vector<Gap>& missing,
                                            std::size_t bytes_max) const {
  const std::lock_guard guard(mutex_);
  std::vector<EventPtr> given;
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return given;
  const auto overlaps = [&](const Gap& gap) {
    return std::ranges::any_of(missing, [&](const Gap& wanted) {
      return wanted.writer == gap.writer && wanted.first <= gap.last && gap.first <= wanted.last;
    });
  };
  // What has left is missing before all else.
  if (known->has_trimmed_any(missing)) return given;
  auto gaps = file_->placed_gaps(*known);
  if (!gaps.ok()) return std::move(gaps).error();
  std::optional<ChunkId> stop;
  for (const PlacedGap& placed : *gaps) {
    if (!overlaps(placed.gap)) continue;
    const ChunkId at = placed.chunk.value_or(0);
    stop = std::min(stop.value_or(at), at);
  }
  std::size_t newest = stop ? 0 : known->newest.size();
  for (const NewGap& gap : known->new_gaps) {
    if (overlaps(gap.gap)) newest = std::min(newest, gap.placed ? gap.before : 0);
  }
  std::optional<ChunkId> from;
  for (const Gap& wanted : missing) {
    const auto writer = known->writers.find(wanted.writer);
    if (writer == known->writers.end()) continue;
    auto spans = file_->spans_from(writer->second, wanted.first, 1);
    if (!spans.ok()) return std::move(spans).error();
    for (const Span& span : *spans) {
      if (span.first <= wanted.last) from = std::min(from.value_or(span.chunk), span.chunk);
    }
  }
  std::size_t bytes = 0;
  const auto take = [&](const EventPtr& event) {
    const bool wanted = std::ranges::any_of(missing, [&](const Gap& gap) {
      return gap.writer == event->writer() && gap.first <= event->first() &&
             event->last() <= gap.last;
    });
    if (!wanted) return;
    bytes += event->encoded().size();
    if (given.empty() || bytes <= bytes_max) given.push_back(event);
  };
  if (from) {
    auto chunks = file_->read_places(place_below(known->id, {}), *from, chunks_given_max);
    if (!chunks.ok()) return std::move(chunks).error();
    for (const ChunkId id : *chunks) {
      if (bytes > bytes_max || (stop && id >= *stop)) return given;
      auto events = file_->read_chunk(id);
      if (!events.ok()) return std::move(events).error();
      for (const LinkedEvent& linked : *events) take(linked.event);
    }
    if (std::ssize(*chunks) == chunks_given_max) return given;
  }
  for (std::size_t i = 0; i < newest; ++i) take(known->newest[i].event);
  return given;
}

// ---- Putting them where they belong ----

Result<std::vector<EventPtr>> Archive::fitting(const std::string& space, ChunkId hole,
                                               const std::map<Dot, EventPtr>& offered) const {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  REJOIN_ASSERT(known != nullptr);
  REJOIN_TRY_ASSIGN(const std::vector<PlacedGap> gaps, file_->placed_gaps(*known));
  OpenHole open(*known, hole, gaps);
  std::vector<EventPtr> events;
  for (bool has_grown = true; std::exchange(has_grown, false);) {
    for (const auto& [writer, gap] : open.gaps()) {
      auto next = offered.find({writer, gap.first});
      for (; next != offered.end() && open.place(*next->second) == nullptr; ++next) {
        events.push_back(next->second);
        has_grown = true;
      }
    }
  }
  return events;
}

Status Archive::fill(const std::string& space, ChunkId hole, const std::vector<EventPtr>& given) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find(space));
  REJOIN_ASSERT(known != nullptr);
  std::vector<EventPtr> events;
  for (const EventPtr& event : given) {
    auto rest = without_erased(*known, event, true);
    if (!rest.ok()) return std::move(rest).error();
    events.push_back(*std::move(rest));
  }
  auto gaps = file_->placed_gaps(*known);
  if (!gaps.ok()) return std::move(gaps).error();
  OpenHole open(*known, hole, *gaps);
  for (const EventPtr& event : events) {
    if (const char* why = open.place(*event)) return not_wanted(*event, why);
  }

  // How far each writer's chain leads here.
  std::map<ReplicaId, ArchivedWriter> tails;
  Links links;
  Clock reached;
  std::vector<LinkedEvent> linked;
  std::uint64_t bytes = 0;
  for (const EventPtr& event : events) {
    bytes += event->encoded().size();
    const ArchivedWriter& writer = known->writers.at(event->writer());
    if (!tails.contains(event->writer())) {
      auto old = file_->stale(writer);
      if (!old.ok()) return std::move(old).error();
      REJOIN_ASSERT(!*old);
      auto link = file_->link_after(writer, event->first() - 1);
      if (!link.ok()) return std::move(link).error();
      ArchivedWriter& tail = tails[event->writer()];
      tail.id = writer.id;
      tail.replica = writer.replica;
      tail.cut = writer.cut;
      tail.link = *link;
      tail.seen.reset();  // is looked up
    }
    Digest& link = tails[event->writer()].link;
    link = next_link(link, digest_of(*event));
    links.emplace(event->id(), link);
    linked.push_back({event, beginning(link)});
    reached.advance(event->id());
  }
  const auto write = [&]() -> Status {
    ChunkId next = hole;
    for (std::size_t begin = 0; begin < linked.size(); ++next) {
      const std::size_t end = end_of_chunk(linked, begin, linked.size());
      const std::vector<LinkedEvent> chunk(linked.begin() + static_cast<std::ptrdiff_t>(begin),
                                           linked.begin() + static_cast<std::ptrdiff_t>(end));
      auto status = file_->write_chunk(
          *known, [&](const ReplicaId& id) -> ArchivedWriter& { return tails.at(id); }, links,
          chunk, next);
      if (!status.ok()) return status;
      begin = end;
    }
    if (auto status = file_->states->add_written(known->id, hole, bytes); !status.ok()) {
      return status;
    }
    return close_gaps(*file_, *known, hole, next, *gaps, reached);
  };
  if (auto status = file_->in_transaction(write); !status.ok()) return status;
  for (const auto& [replica, tail] : tails) {
    ArchivedWriter& writer = known->writers.at(replica);
    writer.seen.reset();
    if (reached.get(replica) == writer.last) writer.link = tail.link;
  }
  known->written += bytes;
  for (State& state : known->states) {
    if (state.chunk > hole) state.written += bytes;
  }
  needs_sync_ = true;
  known->lost_holes.erase(hole);
  ++fills_;
  grown_.notify_all();
  return {};
}

Result<bool> Archive::renew_links(const std::string& space) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find(space));
  if (known == nullptr) return false;
  for (auto& [replica, writer] : known->writers) {
    auto old = file_->stale(writer);
    if (!old.ok()) return std::move(old).error();
    if (*old) return renew_links_of(*file_, *known, writer, **old);
  }
  return false;
}

// ---- Asking again ----

Result<std::chrono::milliseconds> Archive::note_unfilled(const std::string& space, HybridTime now) {
  using std::chrono::milliseconds;
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return milliseconds(0);
  REJOIN_TRY_ASSIGN(const std::vector<PlacedGap> gaps, file_->placed_gaps(*known));
  Sequence count = 0;
  for (const PlacedGap& placed : gaps) count += placed.gap.last - placed.gap.first + 1;
  const auto missing = static_cast<std::int64_t>(count);
  const auto millis = static_cast<std::int64_t>(now.millis());
  sqlite::Statement get;
  sqlite::Statement put;
  REJOIN_TRY(file_->connection->prepare_all(
      {{&get, "SELECT since FROM unfilled WHERE space = ? AND missing = ? AND since <= ?"},
       {&put, "REPLACE INTO unfilled VALUES(?, ?, ?)"}}));
  REJOIN_TRY_ASSIGN(const bool is_noted,
                    get.bind(1, known->id).bind(2, missing).bind(3, millis).step());
  if (is_noted) return milliseconds(millis - std::max<std::int64_t>(get.integer(0), 0));
  REJOIN_TRY(put.bind(1, known->id).bind(2, missing).bind(3, millis).run());
  return milliseconds(0);
}

Result<bool> Archive::needs_upkeep(const std::string& space) const {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(const ArchivedSpace* const known, find(space));
  if (known == nullptr) return false;
  if (known->policy.is_window() || known->gaps_asked < known->gaps_found) return true;
  for (const auto& [replica, writer] : known->writers) {
    REJOIN_TRY_ASSIGN(const std::optional<Stale> stale, file_->stale(writer));
    if (stale) return true;
  }
  REJOIN_TRY_ASSIGN(const std::vector<PlacedGap> gaps, file_->placed_gaps(*known));
  return !gaps.empty();
}

}  // namespace rejoin::node::history
