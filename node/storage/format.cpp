// SQLite's own checksums are of pages, do not tell whether a page is the right one, and are not in
// Debian's build. So rows have their own.
#include "storage/format.h"

#include <xxhash.h>

#include <array>

#include "rejoin/crdt/hex.h"

namespace rejoin::node::sqlite {
namespace {

std::array<char, 8> little_endian(std::uint64_t value) {
  std::array<char, 8> out;
  for (std::size_t i = 0; i < out.size(); ++i) out[i] = static_cast<char>(value >> (8 * i));
  return out;
}

// A chain of XXH3-64: each column is hashed with what came before as the seed. The first link is
// the table, so that a row that wandered to another table does not pass there.
class RowHasher {
 public:
  explicit RowHasher(std::uint64_t table) : state_(table) {}

  RowHasher& integer(std::uint64_t value) {
    const auto bytes = little_endian(value);
    return blob({bytes.data(), bytes.size()});
  }
  RowHasher& integer(std::int64_t value) { return integer(static_cast<std::uint64_t>(value)); }
  RowHasher& blob(std::string_view bytes) {
    state_ = XXH3_64bits_withSeed(bytes.data(), bytes.size(), state_);
    return *this;
  }
  std::int64_t finish() const { return static_cast<std::int64_t>(state_); }

 private:
  std::uint64_t state_;
};

constexpr std::uint64_t root_table = 1;
constexpr std::uint64_t spaces_table = 2;
constexpr std::uint64_t log_table = 3;
constexpr std::uint64_t cells_table = 4;
constexpr std::uint64_t blocks_table = 5;

}  // namespace

std::vector<const char*> schema_of(std::int64_t format) {
  std::vector<const char*> schema = {
      ("CREATE TABLE root(id INTEGER PRIMARY KEY, commits INTEGER, last_lsn INTEGER, "
       "log_rows INTEGER, log_sum INTEGER, spaces INTEGER, spaces_sum INTEGER, checksum INTEGER)"),
      ("CREATE TABLE spaces(id INTEGER PRIMARY KEY, name TEXT, replica BLOB, last_time INTEGER, "
       "cells INTEGER, cells_sum INTEGER, state_hash BLOB, header BLOB, checksum INTEGER)"),
      ("CREATE TABLE log(lsn INTEGER PRIMARY KEY, space INTEGER, more INTEGER, records BLOB, "
       "checksum INTEGER)"),
  };
  if (has_blocks(format)) {
    // WITHOUT ROWID suits small rows only: it would leave most overflow pages partly empty.
    schema.push_back(
        "CREATE TABLE blocks(space INTEGER, first BLOB, checksum INTEGER, bytes BLOB)");
    schema.push_back("CREATE UNIQUE INDEX blocks_by_key ON blocks(space, first)");
  } else {
    schema.push_back(
        "CREATE TABLE cells(space INTEGER, key BLOB, checksum INTEGER, bytes BLOB, "
        "PRIMARY KEY(space, key)) WITHOUT ROWID");
  }
  if (format >= first_indexed_version) {
    schema.insert(schema.end(), table_indexes.begin(), table_indexes.end());
  }
  return schema;
}

std::int64_t RootRow::checksum() const {
  return RowHasher(root_table)
      .integer(commits)
      .integer(link)
      .integer(log.rows)
      .integer(log.sum)
      .integer(spaces.rows)
      .integer(spaces.sum)
      .finish();
}

std::int64_t SpaceRow::checksum() const {
  return RowHasher(spaces_table)
      .integer(id)
      .blob(name)
      .blob({reinterpret_cast<const char*>(replica.bytes.data()), replica.bytes.size()})
      .integer(last_time.value)
      .integer(cells.rows)
      .integer(cells.sum)
      .blob(state_hash ? encode_hash(*state_hash) : std::string())
      .blob(header)
      .finish();
}

std::int64_t log_checksum(std::int64_t lsn, std::int64_t space, bool more,
                          std::string_view records) {
  return RowHasher(log_table)
      .integer(lsn)
      .integer(space)
      .integer(std::uint64_t{more})
      .blob(records)
      .finish();
}

std::int64_t cell_checksum(std::int64_t space, std::string_view key, std::string_view bytes) {
  return RowHasher(cells_table).integer(space).blob(key).blob(bytes).finish();
}

std::int64_t block_checksum(std::int64_t space, std::string_view first, std::string_view bytes) {
  return RowHasher(blocks_table).integer(space).blob(first).blob(bytes).finish();
}

std::string describe_cell(std::int64_t space, std::string_view key) {
  constexpr std::size_t shown_max = 32;
  return "cell x'" + to_hex(key.substr(0, shown_max)) + (key.size() > shown_max ? "...'" : "'") +
         " of space " + std::to_string(space);
}

std::string encode_hash(const StateHash& hash) {
  const auto low = little_endian(hash.low);
  const auto high = little_endian(hash.high);
  std::string out(low.data(), low.size());
  out.append(high.data(), high.size());
  return out;
}

std::optional<StateHash> decode_hash(std::string_view bytes) {
  if (bytes.size() != 16) return std::nullopt;
  StateHash hash;
  for (int i = 7; i >= 0; --i) {
    hash.low = hash.low << 8 | static_cast<std::uint8_t>(bytes[static_cast<std::size_t>(i)]);
    hash.high = hash.high << 8 | static_cast<std::uint8_t>(bytes[static_cast<std::size_t>(i) + 8]);
  }
  return hash;
}

}  // namespace rejoin::node::sqlite
