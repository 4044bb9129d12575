#include "storage/snapshot/scan.h"

#include <charconv>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"
#include "storage/snapshot/blocks.h"
#include "storage/snapshot/row_reader.h"
#include "storage/sqlite/encrypting_vfs.h"

namespace rejoin::node::sqlite {
namespace {

// Whether the pointer map entry of a page was read and has an invalid type. Its position is
// specified in section 1.8 of https://www.sqlite.org/fileformat2.html.
bool has_damaged_pointer_map_entry(Connection& connection, std::int64_t page) {
  constexpr std::int64_t first_map_page = 2;
  constexpr std::int64_t entry_bytes = 5;
  const auto page_bytes = connection.query_integer("PRAGMA page_size");
  if (!page_bytes.ok()) return false;
  const std::int64_t entry = (page - first_map_page) % (*page_bytes / entry_bytes + 1) - 1;
  if (entry < 0) return true;  // a pointer leads to the map itself
  sqlite3_file* file = nullptr;
  sqlite3_file_control(connection.handle(), "main", SQLITE_FCNTL_FILE_POINTER,
                       static_cast<void*>(&file));
  std::uint8_t type = 0;
  const std::int64_t offset = (page - entry - 2) * *page_bytes + entry * entry_bytes;
  const int code = file->pMethods->xRead(file, &type, 1, offset);
  return (code == SQLITE_OK || code == SQLITE_IOERR_SHORT_READ) && (type < 1 || type > 5);
}

// quick_check lists a failed read like damage, although it says nothing about the contents.
bool is_read_error(Connection& connection, std::string_view verdict) {
  for (const char* unread : {"unable to get the page", "failed to get page"}) {
    if (verdict.find(unread) != std::string::npos) return true;
  }
  // This message has both causes.
  constexpr std::string_view unread_entry = "Failed to read ptrmap key=";
  const std::size_t at = verdict.find(unread_entry);
  if (at == std::string::npos) return false;
  std::int64_t page = 0;
  std::from_chars(verdict.data() + at + unread_entry.size(), verdict.data() + verdict.size(), page);
  return !has_damaged_pointer_map_entry(connection, page);
}

// Compares the cells of a scan with the sums in the rows of their spaces, one space at a time.
class CellSums {
 public:
  explicit CellSums(RowReader& rows) : rows_(rows) {}

  // Ends the spaces before this one. Returns whether it exists.
  Result<bool> move_to(std::int64_t space) {
    while (!is_done_ && row_.id < space) {
      if (std::exchange(sum_, {}) != row_.cells && !mismatch_) mismatch_ = row_.name;
      auto next = rows_.space_from(row_.id + 1);
      if (!next) return std::move(next).error();
      is_done_ = !next->has_value();
      row_ = std::move(*next).value_or(SpaceRow());
    }
    return row_.id == space && space != 0;
  }
  void add(std::int64_t checksum) { sum_.add(checksum); }

  Status finish(const Connection& connection) {
    if (auto moved = move_to(INT64_MAX); !moved || !mismatch_) return moved;
    return connection.corrupt("the cells of space " + *mismatch_ + " do not match its checkpoint");
  }

 private:
  RowReader& rows_;
  SpaceRow row_;
  RowSum sum_;
  bool is_done_ = false;
  std::optional<std::string> mismatch_;  // reported last, because a damaged row explains it
};

class Scanner {
 public:
  Scanner(Connection& connection, RowReader& rows, ScanVisitor& visitor)
      : connection_(connection), rows_(rows), visitor_(visitor) {}

  Result<RootRow> run(Scan what) {
    for (auto step : {&Scanner::structure, &Scanner::root, &Scanner::spaces, &Scanner::indexes,
                      &Scanner::cells, &Scanner::log}) {
      const bool is_thorough =
          step == &Scanner::structure || step == &Scanner::indexes || step == &Scanner::cells;
      if (is_thorough && what == Scan::without_cells) continue;
      if (auto status = (this->*step)(); !status.ok()) return std::move(status).error();
    }
    if (auto status = visitor_.end(); !status.ok()) return std::move(status).error();
    return root_;
  }

 private:
  // SQLite's own structure: each page in its place and used once. What it finds amiss would
  // otherwise show at a later write, when it destroys something.
  Status structure() {
    auto verdict = connection_.query_text("PRAGMA quick_check(1)");
    if (!verdict.ok()) return std::move(verdict).error();
    if (*verdict == "ok") return {};
    if (const auto page = EncryptingVfs::find_damaged_page(connection_)) {
      return connection_.corrupt("page " + std::to_string(*page) + " fails authentication");
    }
    if (!is_read_error(connection_, *verdict)) return connection_.corrupt(*verdict);
    return make_error(ErrorCode::io,
                      "the store cannot be read: " + *verdict +
                          "; check the disk, or move the store elsewhere so that the node "
                          "resynchronizes from its peers",
                      connection_.path());
  }

  Status root() {
    auto root = read_root(connection_);
    if (!root.ok()) return std::move(root).error();
    root_ = *root;
    return {};
  }

  Status spaces() {
    return rows_.for_each_space(root_, [&](const SpaceRow& row) { return visitor_.space(row); });
  }

  Status indexes() { return rows_.verify_indexes(root_); }

  Status cells() {
    const auto format = connection_.query_integer("PRAGMA user_version");
    if (!format.ok()) return format.error();
    const bool in_blocks = has_blocks(*format);
    const std::string sql = in_blocks ? std::string(select_blocks) + " ORDER BY space, first"
                                      : "SELECT space, key, checksum, bytes FROM cells";
    auto select = connection_.prepare(sql.c_str());
    if (!select.ok()) return std::move(select).error();
    CellSums sums(rows_);
    bool is_known = false;
    std::int64_t rows = 0;
    std::int64_t space = 0;
    std::optional<std::string> last_key;
    const CellSink deliver = [&](std::string_view key, std::string_view bytes) -> Status {
      if (!is_known) return connection_.corrupt("it contains cells of an unknown space");
      if (last_key && key <= *last_key) {
        return connection_.corrupt(describe_cell(space, key) + " is out of order");
      }
      last_key = key;
      return visitor_.cell(space, key, bytes);
    };
    for (;; ++rows) {
      auto row = select->step();
      if (!row.ok()) return std::move(row).error();
      if (!*row) break;
      if (std::exchange(space, select->integer(0)) != select->integer(0)) last_key.reset();
      const Result<bool> exists = sums.move_to(space);
      if (!exists) return exists.error();
      is_known = *exists;
      if (is_known) sums.add(select->integer(2));
      auto status = in_blocks ? Status(read_block(connection_, *select, deliver))
                              : read_cell(*select, deliver);
      if (!status.ok()) return status;
    }
    if (auto status = sums.finish(connection_); !status.ok() || !in_blocks) return status;
    // The scan followed the index, and quick_check does not compare an index with its table.
    const auto in_table =
        connection_.query_integer("SELECT count(checksum) FROM blocks NOT INDEXED");
    if (!in_table.ok()) return in_table.error();
    return *in_table == rows ? Status() : connection_.corrupt("some blocks are not in its index");
  }

  Status read_cell(const Statement& select, const CellSink& sink) const {
    const std::int64_t space = select.integer(0);
    if (select.integer(2) != cell_checksum(space, select.bytes(1), select.bytes(3))) {
      return connection_.corrupt(describe_cell(space, select.bytes(1)) + " fails its checksum");
    }
    return sink(select.bytes(1), select.bytes(3));
  }

  Status log() {
    auto select =
        connection_.prepare("SELECT lsn, space, more, records, checksum FROM log ORDER BY lsn");
    if (!select.ok()) return std::move(select).error();
    RowSum sum;
    std::map<std::int64_t, std::string> unfinished;  // by space: records that go on in a later row
    while (true) {
      auto row = select->step();
      if (!row.ok()) return std::move(row).error();
      if (!*row) break;
      const std::int64_t lsn = select->integer(0);
      const std::int64_t space = select->integer(1);
      const bool more = select->integer(2) != 0;
      const std::string_view records = select->bytes(3);
      const std::int64_t checksum = select->integer(4);
      const std::string which = "log row " + std::to_string(lsn) + " ";
      if (checksum != log_checksum(lsn, space, more, records)) {
        return connection_.corrupt(which + "fails its checksum");
      }
      sum.add(checksum);
      const auto owner = rows_.space_from(space);
      if (!owner) return owner.error();
      if (const std::optional<SpaceRow>& found = *owner; !found || found->id != space) {
        return connection_.corrupt(which + "is out of place");
      }
      if (auto status = row_of_log(which, space, more, records, unfinished); !status.ok()) {
        return status;
      }
    }
    if (sum != root_.log || !unfinished.empty()) {
      return connection_.corrupt("its log rows do not match its root row");
    }
    return {};
  }

  Status row_of_log(const std::string& which, std::int64_t space, bool more,
                    std::string_view records, std::map<std::int64_t, std::string>& unfinished) {
    const auto begun = unfinished.find(space);
    if (more) {
      unfinished[space] += records;
      return {};
    }
    if (begun == unfinished.end()) return deliver(which, space, records);
    begun->second += records;
    const std::string whole = std::move(begun->second);
    unfinished.erase(begun);
    return deliver(which, space, whole);
  }

  Status deliver(const std::string& which, std::int64_t space, std::string_view records) {
    return deliver_records(visitor_, space, records,
                           connection_.corrupt(which + "cannot be parsed"));
  }

  Connection& connection_;
  RowReader& rows_;
  ScanVisitor& visitor_;
  RootRow root_;
};

}  // namespace

Result<RootRow> read_root(Connection& connection) {
  auto select = connection.prepare("SELECT * FROM root");
  if (!select.ok()) return std::move(select).error();
  auto row = select->step();
  if (!row.ok()) return std::move(row).error();
  if (!*row) return connection.corrupt("its root row is missing");
  for (int column = 0; column < 8; ++column) {
    if (!select->is_integer(column)) return connection.corrupt("its root row was modified");
  }
  RootRow root;
  root.commits = select->integer(1);
  root.link = static_cast<std::uint64_t>(select->integer(2));
  root.log.rows = select->integer(3);
  root.log.sum = static_cast<std::uint64_t>(select->integer(4));
  root.spaces.rows = select->integer(5);
  root.spaces.sum = static_cast<std::uint64_t>(select->integer(6));
  if (root.checksum() != select->integer(7) || select->integer(0) != 1) {
    return connection.corrupt("its root row fails its checksum");
  }
  return root;
}

Result<RootRow> scan(Connection& connection, ScanVisitor& visitor, Scan what) {
  auto rows = RowReader::prepare(connection);
  if (!rows) return std::move(rows).error();
  return Scanner(connection, *rows, visitor).run(what);
}

Status UnpagedVisitor::space(const SpaceRow& row) {
  if (!is_auxiliary_name(row.name)) return to_.space(row);
  hidden_.insert(row.id);
  return {};
}

Status UnpagedVisitor::cell(std::int64_t space, std::string_view key, std::string_view bytes) {
  return hidden_.contains(space) || is_index_key(key) ? Status() : to_.cell(space, key, bytes);
}

void append_record(std::string& records, RecordKind kind, std::string_view bytes) {
  Writer out(records);
  out.u8(static_cast<std::uint8_t>(kind));
  out.bytes(bytes);
}

Status deliver_records(ScanVisitor& to, std::int64_t space, std::string_view records,
                       const Error& damage) {
  Reader in(records);
  while (!in.at_end()) {
    const std::uint8_t kind = in.u8();
    const std::string_view bytes = in.bytes(limits::delta_bytes_max);
    const bool known = kind >= static_cast<std::uint8_t>(RecordKind::event) &&
                       kind <= static_cast<std::uint8_t>(RecordKind::restored);
    if (!in.ok() || !known) return damage;
    if (auto status = to.record(space, static_cast<RecordKind>(kind), bytes); !status.ok()) {
      return status;
    }
  }
  return {};
}

}  // namespace rejoin::node::sqlite
