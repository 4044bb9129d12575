// The rows of a store, and how damage to them is noticed. docs/internals/formats.md describes the
// whole.
//
// Every row carries a checksum of all its columns, its key included, so that neither a flipped bit
// nor two rows that changed places go unnoticed. Rows that are missing, or there twice, show in the
// sums: the root row holds number and sum of the checksums of all log rows and of all space rows,
// and each space row those of its blocks of cells. The sums are order-free, so that adding and
// dropping a row costs O(1).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/hybrid_time.h"
#include "rejoin/crdt/id.h"
#include "storage/sqlite/connection.h"

namespace rejoin::node::sqlite {

inline constexpr std::int64_t application_id = 0x524A4E31;  // "RJN1": in the file's header
inline constexpr std::int64_t format_version = 7;           // SQLite's user_version
inline constexpr std::int64_t oldest_format_version = 1;    // without retired replica ids
// No release will ever write a higher number, so that is damage. SQLite's header has no checksum.
inline constexpr std::int64_t format_version_max = 255;
// Up to this one the database took each commit itself, by a write-ahead log of SQLite's.
inline constexpr std::int64_t last_version_with_log = 2;

// Up to this one each cell was a row.
inline constexpr std::int64_t last_version_without_blocks = 3;
// In format 4, blocks did not record where they end, and there were no index cells.
// From this one on, cells can be read on demand and updated in place.
inline constexpr std::int64_t first_paged_version = 5;
// It adds `table_indexes`. In format 7, the cell of a list can hold a record of assignments.
inline constexpr std::int64_t first_indexed_version = 6;

constexpr bool has_blocks(std::int64_t format) { return format > last_version_without_blocks; }

inline constexpr std::array<const char*, 2> table_indexes = {
    "CREATE INDEX spaces_by_name ON spaces(name)", "CREATE INDEX log_by_space ON log(space)"};

// The statements that make an empty store, in the order and spelling in which SQLite keeps them.
std::vector<const char*> schema_of(std::int64_t format);

// How a database is written. Readers need none of this.
struct Layout {
  std::size_t log_row_bytes_max = 0;
  std::size_t block_bytes = 0;
};

// How many rows there are, and the sum modulo 2^64 of their checksums.
struct RowSum {
  std::int64_t rows = 0;
  std::uint64_t sum = 0;

  void add(std::int64_t checksum) {
    ++rows;
    sum += static_cast<std::uint64_t>(checksum);
  }
  void remove(std::int64_t checksum) {
    --rows;
    sum -= static_cast<std::uint64_t>(checksum);
  }
  friend bool operator==(const RowSum&, const RowSum&) = default;
};

struct RootRow {
  std::int64_t commits = 0;  // batches written since the store was made, up to here
  // Of the last of them (commits.h), in the column `last_lsn`. A store of an older format has any
  // number there, and the next commit is tied to that.
  std::uint64_t link = 0;
  RowSum log;
  RowSum spaces;

  std::int64_t checksum() const;
};

struct SpaceRow {
  std::int64_t id = 0;
  std::string name;
  ReplicaId replica;
  HybridTime last_time;
  RowSum cells;                         // of its blocks
  std::optional<StateHash> state_hash;  // of the document as of the checkpoint
  std::string header;                   // empty before the first checkpoint

  std::int64_t checksum() const;
};

// One group commit's records of one space, or a part of them: see docs/internals/formats.md.
std::int64_t log_checksum(std::int64_t lsn, std::int64_t space, bool more,
                          std::string_view records);
std::int64_t cell_checksum(std::int64_t space, std::string_view key, std::string_view bytes);
std::int64_t block_checksum(std::int64_t space, std::string_view first, std::string_view bytes);
std::string describe_cell(std::int64_t space, std::string_view key);  // for error messages

// 16 bytes, as in the state_hash column.
std::string encode_hash(const StateHash& hash);
std::optional<StateHash> decode_hash(std::string_view bytes);

}  // namespace rejoin::node::sqlite
