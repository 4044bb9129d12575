// Reading a space from the file, and fitting it to the store.
#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::node::history {
namespace {

Status read_writers(ArchiveFile& file, ArchivedSpace& space) {
  sqlite::Statement& row = file.statements->writers.bind(1, space.id);
  while (true) {
    REJOIN_TRY_ASSIGN(const bool exists, row.step());
    if (!exists) return {};
    const std::string_view replica = row.bytes(1);
    if (replica.size() != sizeof(ReplicaId)) {
      row.reset();
      return file.connection->corrupt("a writer record in the history is damaged");
    }
    ArchivedWriter writer;
    writer.id = row.integer(0);
    std::copy(replica.begin(), replica.end(), writer.replica.bytes.begin());
    space.writers.emplace(writer.replica, std::move(writer));
  }
}

// How far the writers are, from their last spans and gaps.
Status restore_writers(ArchiveFile& file, ArchivedSpace& space) {
  for (auto& [replica, writer] : space.writers) {
    auto cut = file.read_cut(writer);
    if (!cut.ok()) return std::move(cut).error();
    writer.cut = cut->value_or(Cut());
    writer.cut.unseen.reset();  // may be much, and is seldom wanted
    writer.last = writer.cut.last;
    writer.link = writer.cut.link;
    writer.seen = Clock();
    if (writer.last > 0) writer.seen.reset();
    sqlite::Statement& gap = file.statements->last_gap;
    auto row = gap.bind(1, writer.id).step();
    if (!row.ok()) return std::move(row).error();
    if (*row) {
      writer.last = static_cast<Sequence>(gap.integer(0));
      writer.link = {};
    }
    gap.reset();
    auto last = file.read_span(file.statements->last_span.bind(1, writer.id));
    if (!last.ok()) return std::move(last).error();
    if (!*last || (*last)->last <= writer.last) continue;
    writer.last = (*last)->last;
    writer.link = (*last)->link;
    writer.seen.reset();
    writer.spans_since = spans_a_snapshot;  // the next one writes it down
  }
  return {};
}

Status restore(ArchiveFile& file, ArchivedSpace& space) {
  if (auto status = restore_writers(file, space); !status.ok()) return status;
  space.written = 0;
  if (space.states.empty()) return {};
  space.written = space.states.back().written;
  auto chunks = file.read_places(place_below(space.id, {}), space.states.back().chunk);
  if (!chunks.ok()) return std::move(chunks).error();
  for (const ChunkId id : *chunks) {
    auto events = file.read_chunk(id);
    if (!events.ok()) return std::move(events).error();
    for (const LinkedEvent& linked : *events) space.written += linked.event->encoded().size();
  }
  return {};
}

// The last of these states is that of the storage's last checkpoint, or the one before, which the
// storage did not get any more, is.
Status fit_states(ArchiveFile& file, ArchivedSpace& space, const Clock& clock,
                  const std::optional<StateHash>& header) {
  std::optional<std::int64_t> met;  // its number
  if (header == StateHash{} && !space.begins_later) met = 0;
  for (const State& state : space.states) {
    if (header == state.header) met = state.number;
  }
  std::vector<State> states = space.states;
  while (!states.empty() && (!clock.includes(states.back().clock) ||
                             states.back().number > met.value_or(states.back().number))) {
    states.pop_back();
  }
  if (states.size() < space.states.size()) {
    const std::int64_t last = states.empty() ? 0 : states.back().number;
    auto status = file.in_transaction([&] { return file.states->drop_after(space.id, last); });
    if (!status.ok()) return status;
  }
  space.states = std::move(states);
  space.last_is_confirmed = true;
  space.is_followed = met.has_value() || clock.empty();
  return {};
}

// All chunks from one on; `kept` are their events within `clock`.
Status drop_chunks(ArchiveFile& file, ArchivedSpace& space, ChunkId from, const Clock& clock,
                   std::vector<PlacedEvent>& kept) {
  auto chunks = file.read_places(place_below(space.id, {}), from);
  if (!chunks.ok()) return std::move(chunks).error();
  for (const ChunkId id : *chunks) {
    auto events = file.read_chunk(id);
    if (!events.ok()) return std::move(events).error();
    for (const LinkedEvent& linked : *events) {
      if (clock.includes(linked.event->id())) kept.push_back({id, linked.event});
    }
    if (auto status = file.drop_chunk(space, id, *events); !status.ok()) return status;
  }
  // A renewal continues from the span before its next link. Without that span, no stale link is left.
  return file.connection->execute(
      "DELETE FROM stale WHERE NOT EXISTS"
      "(SELECT 1 FROM spans WHERE spans.writer = stale.writer AND spans.last = stale.next - 1)");
}

// Chunks follow each other as the events were applied, so that what is beyond is at their end. What
// stands there, but is within the clock, comes again in the same order.
Status drop_beyond(ArchiveFile& file, ArchivedSpace& space, const Clock& clock) {
  auto first = file.first_chunk_beyond(space, clock);
  if (!first.ok()) return std::move(first).error();
  auto gaps = file.placed_gaps(space);
  if (!gaps.ok()) return std::move(gaps).error();
  const ChunkId from = first->value_or(std::numeric_limits<ChunkId>::max());
  std::erase_if(*gaps, [&](const PlacedGap& placed) {
    return placed.chunk.value_or(from - 1) < from && clock.includes(placed.gap.end());
  });
  std::vector<PlacedEvent> kept;
  const auto drop = [&]() -> Status {
    if (*first) {
      if (auto status = drop_chunks(file, space, from, clock, kept); !status.ok()) return status;
    }
    for (const PlacedGap& placed : *gaps) {
      if (auto status = file.drop_gap(space, placed.gap); !status.ok()) return status;
    }
    return {};
  };
  if (auto status = file.in_transaction(drop); !status.ok()) return status;
  if (auto status = restore(file, space); !status.ok()) return status;
  std::sort(gaps->begin(), gaps->end(),
            [](const PlacedGap& a, const PlacedGap& b) { return a.chunk < b.chunk; });
  auto gap = gaps->begin();
  const auto skip_before = [&](ChunkId chunk) {
    for (; gap != gaps->end() && gap->chunk.value_or(0) <= chunk; ++gap) {
      if (clock.includes(gap->gap.end())) space.skip(gap->gap.end(), gap->chunk.has_value());
    }
  };
  for (const PlacedEvent& placed : kept) {
    skip_before(placed.chunk);
    space.add(placed.event);
  }
  skip_before(std::numeric_limits<ChunkId>::max());
  return {};
}

// The storage has lost what was before the window: what is here continues nothing that it has.
Status drop_all(ArchiveFile& file, ArchivedSpace& space) {
  const auto drop = [&]() -> Status {
    std::vector<PlacedEvent> kept;
    if (auto status = drop_chunks(file, space, 0, {}, kept); !status.ok()) return status;
    auto gaps = file.placed_gaps(space);
    if (!gaps.ok()) return std::move(gaps).error();
    for (const PlacedGap& placed : *gaps) {
      if (auto status = file.drop_gap(space, placed.gap); !status.ok()) return status;
    }
    for (const auto& [replica, writer] : space.writers) {
      REJOIN_TRY(file.statements->drop_cut.bind(1, writer.id).run());
    }
    for (sqlite::Statement* set : {&file.statements->set_base, &file.statements->set_swept}) {
      if (auto status = set->bind(1, 0).bind(2, space.id).run(); !status.ok()) return status;
    }
    return file.states->drop_after(space.id, 0);
  };
  if (auto status = file.in_transaction(drop); !status.ok()) return status;
  space.states.clear();
  space.begins_later = false;
  space.swept_to.reset();
  space.lost_holes.clear();
  return restore(file, space);
}

}  // namespace

Status restore_last_chunk(ArchiveFile& file) {
  sqlite::Connection& connection = *file.connection;
  REJOIN_TRY_ASSIGN(const ChunkId last, connection.query_integer("SELECT max(id) FROM chunks"));
  REJOIN_TRY_ASSIGN(const ChunkId gap, connection.query_integer("SELECT max(chunk) FROM gaps"));
  // All events may have left that were before a state.
  REJOIN_TRY_ASSIGN(const ChunkId state, connection.query_integer("SELECT max(chunk) FROM states"));
  file.last_chunk = std::max({last, gap > 0 ? gap + chunks_reserved : 0, state - 1});
  return {};
}

Result<std::unique_ptr<ArchivedSpace>> read_space(ArchiveFile& file, const std::string& name) {
  sqlite::Statement& row = file.statements->space;
  REJOIN_TRY_ASSIGN(const bool exists, row.bind_text(1, name).step());
  if (!exists) return std::unique_ptr<ArchivedSpace>();
  auto space = std::make_unique<ArchivedSpace>();
  space->id = row.integer(0);
  space->name = name;
  const std::int64_t age = row.integer(1);
  const std::int64_t bytes = row.integer(2);
  if (age > 0 || bytes > 0) {
    space->policy =
        HistoryPolicy::window(std::chrono::milliseconds(age), static_cast<std::uint64_t>(bytes));
  }
  const std::int64_t begins = row.integer(3);
  if (begins != row.integer(4)) space->swept_to.emplace();
  REJOIN_TRY_ASSIGN(const bool is_doubled, row.step());
  row.reset();
  if (is_doubled) {
    return file.connection->corrupt("two spaces of the history have the name " + name);
  }
  REJOIN_TRY_ASSIGN(space->states, file.states->load(space->id));
  space->begins_later = begins != 0;
  if (begins != 0 && (space->states.empty() || space->states.front().number != begins)) {
    return file.connection->corrupt("the initial state of the history is missing");
  }
  REJOIN_TRY(read_writers(file, *space));
  REJOIN_TRY(restore(file, *space));
  return space;
}

Status Archive::clear(const std::string& space) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find(space));
  if (known == nullptr) return {};
  known->newest.clear();
  known->newest_links.clear();
  known->newest_bytes = 0;
  known->new_gaps.clear();
  needs_sync_ = true;
  return drop_all(*file_, *known);
}

Status Archive::begin(const std::string& space, const Clock& clock,
                      const std::optional<StateHash>& header) {
  const std::lock_guard guard(mutex_);
  REJOIN_TRY_ASSIGN(ArchivedSpace* const known, find_and_keep(space));
  if (known == nullptr) {
    auto made = std::make_unique<ArchivedSpace>();
    made->name = space;
    made->is_kept = true;
    made->is_followed = clock.empty();
    REJOIN_TRY(file_->statements->put_space.bind_text(1, space).run());
    made->id = sqlite3_last_insert_rowid(file_->connection->handle());
    spaces_.emplace(space, std::move(made));
    // Before anything of it is acknowledged: whoever starts without it does not know that the log's
    // events belong here. A new space is synced with its first batch.
    needs_sync_ = true;
    return clock.empty() ? Status() : sync_locked();
  }
  // What came before history was turned off.
  if (auto status = write_chunks(*file_, *known, true); !status.ok()) return status;
  const bool holds = !known->begins_later || clock.includes(known->states.front().clock);
  auto status = holds ? drop_beyond(*file_, *known, clock) : drop_all(*file_, *known);
  return status.ok() ? fit_states(*file_, *known, clock, header) : status;
}

}  // namespace rejoin::node::history
