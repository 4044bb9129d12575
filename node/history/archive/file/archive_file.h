// The file of an archive: its tables, row by row (docs/internals/formats.md).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "history/archive/archived_space.h"
#include "history/archive/file/states.h"
#include "storage/sqlite/connection.h"

namespace rejoin::node::history {

struct ArchiveStatements {
  sqlite::Statement put_space, put_writer, put_chunk, put_span, put_gap, put_touched, put_stale;
  sqlite::Statement last_span, last_gap, spans, gaps, stale, chunk, touched, is_touched, seen_span;
  sqlite::Statement span_until, space, writers, erasures;
  sqlite::Statement drop_chunk, drop_span, drop_gap, drop_touched, drop_stale;
  sqlite::Statement change_chunk, change_span, narrow_gap, move_gaps;
  sqlite::Statement set_policy, set_base, set_swept, put_cut, drop_cut, cut, last_before;
};

// Under the archive's lock.
struct ArchiveFile {
  static Result<std::unique_ptr<ArchiveFile>> open(const ArchiveOptions& options);

  std::unique_ptr<sqlite::Connection> connection;
  std::unique_ptr<ArchiveStatements> statements;
  std::unique_ptr<States> states;
  ChunkId last_chunk = 0;

  // Undone where `write` fails.
  Status in_transaction(const std::function<Status()>& write);

  // The first column of all rows.
  static Result<std::vector<std::string>> read_names(sqlite::Statement& query);

  // ---- Chunks ----
  Result<std::string> read_bytes(ChunkId id) const;
  Result<std::vector<LinkedEvent>> read_chunk(ChunkId id) const;
  // Those that touch a place; the first `limit` of them, or all (-1).
  Result<std::vector<ChunkId>> read_places(std::int64_t place, ChunkId from,
                                           std::int64_t limit = -1) const;
  using WriterOf = std::function<ArchivedWriter&(const ReplicaId&)>;
  Status write_chunk(const ArchivedSpace& space, const WriterOf& writer_of, const Links& links,
                     const std::vector<LinkedEvent>& events, ChunkId id);
  // The same events, otherwise written.
  Status change_chunk(const ArchivedSpace& space, ChunkId id,
                      const std::vector<LinkedEvent>& events);
  Status drop_chunk(const ArchivedSpace& space, ChunkId id, const std::vector<LinkedEvent>& events);

  // ---- Writers and their spans ----
  // Gives a new one its number.
  Status number(const ArchivedSpace& space, ArchivedWriter& writer);
  // The first spans that do not end before `from`.
  Result<std::vector<Span>> spans_from(const ArchivedWriter& writer, Sequence from,
                                       std::size_t count) const;
  // The row that a query gives, of these columns: first, last, chunk, time, link, seen.
  static Result<std::optional<Span>> read_span(sqlite::Statement& query);
  // The link of a writer's chain after an event; zeros where none is here that ends so.
  Result<Digest> link_after(const ArchivedWriter& writer, Sequence last) const;
  // Archive::seen().
  Result<Clock> seen_at(const ArchivedSpace& space, const ArchivedWriter& writer,
                        Sequence last) const;
  // Nothing where all is within the clock, or only in memory.
  Result<std::optional<ChunkId>> first_chunk_beyond(const ArchivedSpace& space,
                                                    const Clock& clock) const;
  Result<std::optional<Cut>> read_cut(const ArchivedWriter& writer) const;
  Result<std::optional<Stale>> stale(const ArchivedWriter& writer) const;

  // ---- Gaps ----
  // Without those that are not written yet.
  Result<std::vector<PlacedGap>> placed_gaps(const ArchivedSpace& space) const;
  Status write_gap(const ArchivedSpace& space, ArchivedWriter& writer, const NewGap& gap,
                   ChunkId chunk);
  Status drop_gap(const ArchivedSpace& space, const Gap& gap);

 private:
  Status connect(const ArchiveOptions& options);
  Status add_indexes(bool read_only);
  Status prepare(bool read_only);
  void resize_cache();

  std::size_t cache_bytes_max_ = 0;
  unsigned transactions_ = 0;
};

}  // namespace rejoin::node::history
