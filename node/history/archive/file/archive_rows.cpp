// Rows of an archive, and what follows from them alone.
#include <algorithm>
#include <set>
#include <utility>

#include "history/archive/archived_space.h"
#include "history/archive/file/archive_file.h"
#include "history/archive/file/chunk.h"

namespace rejoin::node::history {
namespace {

std::string_view bytes_of(const ReplicaId& id) {
  return {reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()};
}

// Adds what the writer is known to have seen by its last event before the window.
Status join_seen_at_cut(const ArchiveFile& file, const ArchivedSpace& space,
                        const ArchivedWriter& writer, Clock& seen) {
  if (writer.cut.last == 0) return {};
  auto cut = file.read_cut(writer);
  if (!cut.ok()) return std::move(cut).error();
  if (const std::optional<Clock>& unseen = (*cut)->unseen) {
    Clock at_cut = space.states.front().clock;
    for (const auto& [replica, sequence] : *unseen) at_cut.set(replica, 0);
    seen.join(at_cut);
  }
  return {};
}

// The cut of a writer that was idle for long does not record what it had seen, and its next event
// lists only what has changed. The rest follows from the cuts of the writers that it depends on.
Status infer_seen(const ArchiveFile& file, const ArchivedSpace& space, Clock& seen) {
  for (const auto& [replica, other] : space.writers) {
    if (seen.get(replica) < other.cut.last) continue;
    if (seen.includes(space.states.front().clock)) break;
    if (auto status = join_seen_at_cut(file, space, other, seen); !status.ok()) return status;
  }
  return {};
}

}  // namespace

// ---- Chunks ----

Result<std::string> ArchiveFile::read_bytes(ChunkId id) const {
  sqlite::Statement& query = statements->chunk;
  auto row = query.bind(1, id).step();
  if (!row.ok()) return std::move(row).error();
  const std::string name = "chunk " + std::to_string(id) + " of the history";
  if (!*row) return connection->corrupt(name + " is missing");
  const std::int64_t space = query.integer(0);
  const std::int64_t checksum = query.integer(1);
  std::string bytes(query.bytes(2));
  query.reset();
  if (chunk_checksum(id, space, bytes) != checksum) {
    return connection->corrupt(name + " has a checksum mismatch");
  }
  return bytes;
}

Result<std::vector<LinkedEvent>> ArchiveFile::read_chunk(ChunkId id) const {
  auto bytes = read_bytes(id);
  if (!bytes.ok()) return std::move(bytes).error();
  return decode_chunk(*bytes);
}

Result<std::vector<ChunkId>> ArchiveFile::read_places(std::int64_t place, ChunkId from,
                                                      std::int64_t limit) const {
  std::vector<ChunkId> chunks;
  sqlite::Statement& query = statements->touched;
  query.bind(1, place).bind(2, from).bind(3, limit);
  while (true) {
    auto row = query.step();
    if (!row.ok()) return std::move(row).error();
    if (!*row) return chunks;
    chunks.push_back(query.integer(0));
  }
}

Status ArchiveFile::write_chunk(const ArchivedSpace& space, const WriterOf& writer_of,
                                const Links& links, const std::vector<LinkedEvent>& events,
                                ChunkId id) {
  const std::string bytes = encode_chunk(events);
  auto status = statements->put_chunk.bind(1, id)
                    .bind(2, space.id)
                    .bind(3, chunk_checksum(id, space.id, bytes))
                    .bind_blob(4, bytes)
                    .run();
  if (!status.ok()) return status;
  std::map<ReplicaId, Span> spans;
  std::set<std::int64_t> places = {place_below(space.id, {})};
  for (const LinkedEvent& linked : events) {
    const Event& event = *linked.event;
    Span& span =
        spans.try_emplace(event.writer(), Span{event.first(), 0, id, {}, {}, {}}).first->second;
    span.last = event.last();
    span.time = event.time();
    span.link = links.at(event.id());
    ArchivedWriter& writer = writer_of(event.writer());
    if (!writer.seen) {
      auto seen = seen_at(space, writer, event.first() - 1);
      if (!seen.ok()) return std::move(seen).error();
      writer.seen = *std::move(seen);
    }
    writer.seen->join(event.dependencies());
    writer.seen->advance(event.id());
    add_places(space.id, event, places);
  }
  for (auto& [replica, span] : spans) {
    ArchivedWriter& writer = writer_of(replica);
    if (status = number(space, writer); !status.ok()) return status;
    const bool snapshot = ++writer.spans_since >= spans_a_snapshot;
    if (snapshot) writer.spans_since = 0;
    const std::string seen = snapshot ? writer.seen->encoded() : std::string();
    sqlite::Statement& put = statements->put_span;
    put.bind(1, writer.id)
        .bind(2, static_cast<std::int64_t>(span.last))
        .bind(3, static_cast<std::int64_t>(span.first))
        .bind(4, id)
        .bind(5, static_cast<std::int64_t>(span.time.value))
        .bind_blob(6, span.link.view());
    if (snapshot) {
      put.bind_blob(7, seen);
    } else {
      put.bind_null(7);
    }
    if (status = put.run(); !status.ok()) return status;
  }
  for (const std::int64_t place : places) {
    status = statements->put_touched.bind(1, place).bind(2, id).run();
    if (!status.ok()) return status;
  }
  return {};
}

Status ArchiveFile::drop_chunk(const ArchivedSpace& space, ChunkId id,
                               const std::vector<LinkedEvent>& events) {
  std::set<std::int64_t> places = {place_below(space.id, {})};
  std::map<ReplicaId, Sequence> spans;
  for (const LinkedEvent& linked : events) {
    add_places(space.id, *linked.event, places);
    spans[linked.event->writer()] = linked.event->last();
  }
  for (const std::int64_t place : places) {
    auto status = statements->drop_touched.bind(1, place).bind(2, id).run();
    if (!status.ok()) return status;
  }
  for (const auto& [replica, last] : spans) {
    auto status = statements->drop_span.bind(1, space.writers.at(replica).id)
                      .bind(2, static_cast<std::int64_t>(last))
                      .run();
    if (!status.ok()) return status;
  }
  return statements->drop_chunk.bind(1, id).run();
}

Status ArchiveFile::change_chunk(const ArchivedSpace& space, ChunkId id,
                                 const std::vector<LinkedEvent>& events) {
  const std::string bytes = encode_chunk(events);
  return statements->change_chunk.bind(1, chunk_checksum(id, space.id, bytes))
      .bind_blob(2, bytes)
      .bind(3, id)
      .run();
}

// ---- Writers and their spans ----

Status ArchiveFile::number(const ArchivedSpace& space, ArchivedWriter& writer) {
  if (writer.id != 0) return {};
  auto id = connection->query_integer("SELECT max(id) FROM writers");
  if (!id.ok()) return std::move(id).error();
  writer.id = *id + 1;
  return statements->put_writer.bind(1, writer.id)
      .bind(2, space.id)
      .bind_blob(3, bytes_of(writer.replica))
      .run();
}

Result<std::optional<Span>> ArchiveFile::read_span(sqlite::Statement& query) {
  auto row = query.step();
  if (!row.ok()) return std::move(row).error();
  if (!*row) return std::optional<Span>();
  Span span;
  span.first = static_cast<Sequence>(query.integer(0));
  span.last = static_cast<Sequence>(query.integer(1));
  span.chunk = query.integer(2);
  span.time = HybridTime{static_cast<std::uint64_t>(query.integer(3))};
  const std::string_view link = query.bytes(4);
  if (link.size() == span.link.bytes.size()) {
    std::copy(link.begin(), link.end(), span.link.bytes.begin());
  }
  if (!query.is_null(5)) {
    auto seen = Clock::decode(query.bytes(5));
    if (!seen.ok()) return std::move(seen).error();
    span.seen = *std::move(seen);
  }
  query.reset();
  return std::optional<Span>(std::move(span));
}

Result<std::vector<Span>> ArchiveFile::spans_from(const ArchivedWriter& writer, Sequence from,
                                                  std::size_t count) const {
  std::vector<Span> spans;
  while (spans.size() < count) {
    sqlite::Statement& query = statements->spans;
    auto span = read_span(query.bind(1, writer.id).bind(2, static_cast<std::int64_t>(from)));
    if (!span.ok()) return std::move(span).error();
    if (!*span) break;
    from = (*span)->last + 1;
    spans.push_back(**std::move(span));
  }
  return spans;
}

Result<Digest> ArchiveFile::link_after(const ArchivedWriter& writer, Sequence last) const {
  if (last <= writer.cut.last) return last == writer.cut.last ? writer.cut.link : Digest();
  auto spans = spans_from(writer, last, 1);
  if (!spans.ok()) return std::move(spans).error();
  const bool there = last > 0 && !spans->empty() && spans->front().last == last;
  return there ? spans->front().link : Digest();
}

// From where it was written down last before that, event by event.
Result<Clock> ArchiveFile::seen_at(const ArchivedSpace& space, const ArchivedWriter& writer,
                                   Sequence last) const {
  Clock seen;
  if (last < writer.cut.last) return seen;
  if (auto status = join_seen_at_cut(*this, space, writer, seen); !status.ok()) {
    return std::move(status).error();
  }
  Sequence from = writer.cut.last + 1;
  sqlite::Statement& snapshot = statements->seen_span;
  auto row = snapshot.bind(1, writer.id).bind(2, static_cast<std::int64_t>(last) + 1).step();
  if (!row.ok()) return std::move(row).error();
  const auto written = *row ? static_cast<Sequence>(snapshot.integer(0)) : Sequence{0};
  snapshot.reset();
  if (written >= from) {
    from = written;
    auto spans = spans_from(writer, from, 1);
    if (!spans.ok()) return std::move(spans).error();
    if (!spans->empty() && spans->front().seen) seen.join(*spans->front().seen);
    ++from;
  }
  const auto take = [&](const std::vector<LinkedEvent>& events) {
    for (const LinkedEvent& linked : events) {
      const Event& event = *linked.event;
      if (event.writer() != writer.replica || event.last() > last) continue;
      seen.join(event.dependencies());
      seen.advance(event.id());
    }
  };
  while (from <= last) {
    auto spans = spans_from(writer, from, 1);
    if (!spans.ok()) return std::move(spans).error();
    if (spans->empty()) break;
    auto events = read_chunk(spans->front().chunk);
    if (!events.ok()) return std::move(events).error();
    take(*events);
    from = spans->front().last + 1;
  }
  take(space.newest);
  if (writer.cut.last > 0 && last > writer.cut.last) {
    if (auto status = infer_seen(*this, space, seen); !status.ok()) {
      return std::move(status).error();
    }
  }
  return seen;
}

Result<std::optional<ChunkId>> ArchiveFile::first_chunk_beyond(const ArchivedSpace& space,
                                                               const Clock& clock) const {
  std::optional<ChunkId> from;
  for (const auto& [replica, writer] : space.writers) {
    const Sequence kept = clock.get(replica);
    if (writer.last <= kept) continue;
    auto spans = spans_from(writer, kept + 1, 1);
    if (!spans.ok()) return std::move(spans).error();
    for (const Span& span : *spans) from = std::min(from.value_or(span.chunk), span.chunk);
  }
  return from;
}

Result<std::optional<Cut>> ArchiveFile::read_cut(const ArchivedWriter& writer) const {
  sqlite::Statement& query = statements->cut;
  auto row = query.bind(1, writer.id).step();
  if (!row.ok()) return std::move(row).error();
  if (!*row) return std::optional<Cut>();
  Cut cut;
  cut.last = static_cast<Sequence>(query.integer(0));
  const std::string_view link = query.bytes(1);
  if (link.size() == cut.link.bytes.size()) {
    std::copy(link.begin(), link.end(), cut.link.bytes.begin());
  }
  cut.anew = query.integer(2) != 0;
  if (query.is_null(3)) {
    query.reset();
    return std::optional(std::move(cut));
  }
  auto unseen = Clock::decode(query.bytes(3));
  query.reset();
  if (!unseen.ok()) return std::move(unseen).error();
  cut.unseen = *std::move(unseen);
  return std::optional(std::move(cut));
}

Result<std::optional<Stale>> ArchiveFile::stale(const ArchivedWriter& writer) const {
  sqlite::Statement& query = statements->stale;
  auto row = query.bind(1, writer.id).step();
  if (!row.ok()) return std::move(row).error();
  if (!*row) return std::optional<Stale>();
  const Stale stale{static_cast<Sequence>(query.integer(0)),
                    static_cast<Sequence>(query.integer(1))};
  query.reset();
  return std::optional(stale);
}

// ---- Gaps ----

Result<std::vector<PlacedGap>> ArchiveFile::placed_gaps(const ArchivedSpace& space) const {
  std::vector<PlacedGap> gaps;
  for (const auto& [replica, writer] : space.writers) {
    sqlite::Statement& query = statements->gaps;
    query.bind(1, writer.id);
    while (true) {
      auto row = query.step();
      if (!row.ok()) return std::move(row).error();
      if (!*row) break;
      PlacedGap placed{{replica, static_cast<Sequence>(query.integer(0)),
                        static_cast<Sequence>(query.integer(1))},
                       std::nullopt};
      if (!query.is_null(2)) placed.chunk = query.integer(2);
      gaps.push_back(placed);
    }
  }
  return gaps;
}

Status ArchiveFile::write_gap(const ArchivedSpace& space, ArchivedWriter& writer, const NewGap& gap,
                              ChunkId chunk) {
  if (auto status = number(space, writer); !status.ok()) return status;
  sqlite::Statement& put = statements->put_gap;
  put.bind(1, writer.id)
      .bind(2, static_cast<std::int64_t>(gap.gap.last))
      .bind(3, static_cast<std::int64_t>(gap.gap.first));
  if (gap.placed) {
    put.bind(4, chunk);
  } else {
    put.bind_null(4);
  }
  return put.run();
}

Status ArchiveFile::drop_gap(const ArchivedSpace& space, const Gap& gap) {
  return statements->drop_gap.bind(1, space.writers.at(gap.writer).id)
      .bind(2, static_cast<std::int64_t>(gap.last))
      .run();
}

}  // namespace rejoin::node::history
