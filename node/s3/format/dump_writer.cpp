#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <system_error>
#include <utility>

#include "backup/make.h"
#include "history/archive/file/chunk.h"
#include "rejoin/crdt/codec.h"
#include "s3/format/attachment_files.h"
#include "s3/format/differ.h"
#include "s3/format/dump.h"
#include "storage/history_files.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::uint64_t bytes_between_checks = 256U << 10;

void append_sorted(std::string& key, std::int64_t number) {
  const std::uint64_t bits = static_cast<std::uint64_t>(number) ^ (std::uint64_t{1} << 63);
  for (int shift = 56; shift >= 0; shift -= 8) key += static_cast<char>(bits >> shift);
}

// A prefix sorts first, even if another column follows it.
void append_sorted(std::string& key, std::string_view bytes) {
  for (const char byte : bytes) {
    key += byte;
    if (byte == '\0') key += '\xFF';
  }
  key.append(2, '\0');
}

// Each row is built in `key` and `fields`. The key is only for sorting, and is not in the dump.
class RowSink {
 public:
  RowSink(Differ& out, std::uint64_t estimated_bytes, const TransferHooks& hooks)
      : out_(out), estimated_bytes_(estimated_bytes), hooks_(hooks) {}

  std::string key;
  std::string fields;

  Writer begin(RowKind kind) {
    kind_ = kind;
    // The rows of a table follow its definition.
    key.assign(1, static_cast<char>(kind == RowKind::table_row ? RowKind::table : kind));
    fields.clear();
    return Writer(fields);
  }
  Status end() {
    const std::string_view row = encode();
    const Status added = out_.add_row(key, row);
    return added ? count(row.size()) : added;
  }
  Status end_with_contents(std::uint64_t bytes, std::uint64_t version,
                           const Differ::Produce& produce) {
    const std::string_view row = encode();
    const Status added = out_.add_immutable(key, row.size() + bytes, version, [&](const auto& out) {
      const Status written = out(row);
      return written ? produce(out) : written;
    });
    return added ? count(row.size() + bytes) : added;
  }
  DumpSummary summary(sqlite::Position position) const {
    return {bytes_, hash_.finish(), position};
  }

 private:
  std::string_view encode() {
    row_.assign(1, static_cast<char>(kind_));
    Writer(row_).bytes(fields);
    hash_.add(row_);
    return row_;
  }
  Status count(std::uint64_t bytes) {
    bytes_ += bytes;
    if (bytes_ - checked_at_ < bytes_between_checks) return {};
    checked_at_ = bytes_;
    hooks_.on_progress(bytes_, std::max(bytes_, estimated_bytes_));
    return hooks_.keep_going();
  }

  Differ& out_;
  std::uint64_t estimated_bytes_;
  const TransferHooks& hooks_;
  RowKind kind_ = RowKind::end;
  std::string row_;
  DumpHash hash_;
  std::uint64_t bytes_ = 0;
  std::uint64_t checked_at_ = 0;
};

class StoreDumper final : public sqlite::ScanVisitor {
 public:
  StoreDumper(RowSink& rows, Backup& about) : rows_(rows), about_(about) {}

  Status space(const sqlite::SpaceRow& row) override {
    backup::describe_space(row.name, about_);
    Writer out = begin(RowKind::space, row.id);
    out.bytes(row.name);
    out.replica(row.replica);
    out.varint(row.last_time.value);
    out.bytes(row.state_hash ? sqlite::encode_hash(*row.state_hash) : "");
    out.raw(row.header);
    return rows_.end();
  }
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override {
    Writer out = begin(RowKind::cell, space);
    rows_.key += key;
    out.bytes(key);
    out.raw(bytes);
    return rows_.end();
  }
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override {
    Writer out = begin(RowKind::record, space);
    append_sorted(rows_.key, records_[space]++);
    out.u8(static_cast<std::uint8_t>(kind));
    out.raw(bytes);
    return rows_.end();
  }

 private:
  Writer begin(RowKind kind, std::int64_t space) {
    Writer out = rows_.begin(kind);
    append_sorted(rows_.key, space);
    out.zigzag(space);
    return out;
  }

  RowSink& rows_;
  Backup& about_;
  std::map<std::int64_t, std::int64_t> records_;
};

struct HistoryTable {
  std::string name;
  std::string definition;
  int columns = 0;
  std::vector<int> key_columns = {};
};

Result<std::vector<HistoryTable>> tables_of(sqlite::Connection& connection) {
  auto select = connection.prepare(
      "SELECT s.name, s.sql, c.cid, c.pk FROM sqlite_schema s, pragma_table_info(s.name) c "
      "WHERE s.type = 'table' ORDER BY s.name, c.pk");
  if (!select) return std::move(select).error();
  std::vector<HistoryTable> tables;
  while (true) {
    const auto found = select->step();
    if (!found) return found.error();
    if (!*found) return tables;
    if (tables.empty() || tables.back().name != select->bytes(0)) {
      tables.push_back({std::string(select->bytes(0)), std::string(select->bytes(1))});
    }
    ++tables.back().columns;
    if (select->integer(3) > 0) {
      tables.back().key_columns.push_back(static_cast<int>(select->integer(2)));
    }
  }
}

Status dump_table_row(const HistoryTable& table, const sqlite::Statement& row, RowSink& rows) {
  Writer out = rows.begin(RowKind::table_row);
  append_sorted(rows.key, table.name);
  for (int column = 0; column < table.columns; ++column) {
    const ColumnType type = row.is_null(column)      ? ColumnType::null
                            : row.is_integer(column) ? ColumnType::integer
                            : row.is_text(column)    ? ColumnType::text
                                                     : ColumnType::blob;
    out.u8(static_cast<std::uint8_t>(type));
    if (type == ColumnType::integer) {
      out.zigzag(row.integer(column));
    } else if (type != ColumnType::null) {
      out.bytes(row.bytes(column));
    }
  }
  for (const int column : table.key_columns) {
    if (row.is_integer(column)) {
      append_sorted(rows.key, row.integer(column));
    } else {
      append_sorted(rows.key, row.bytes(column));
    }
  }
  return rows.end();
}

Status dump_table(sqlite::Connection& connection, const HistoryTable& table, RowSink& rows) {
  Writer out = rows.begin(RowKind::table);
  append_sorted(rows.key, table.name);
  out.bytes(table.name);
  out.varint(static_cast<std::uint64_t>(table.columns));
  out.raw(table.definition);
  if (auto ended = rows.end(); !ended) return ended;
  std::string order;
  for (const int column : table.key_columns) {
    order += (order.empty() ? " ORDER BY " : ", ") + std::to_string(column + 1);
  }
  auto select = connection.prepare(("SELECT * FROM " + table.name + order).c_str());
  if (!select) return std::move(select).error();
  const bool has_chunks = table.name == "chunks";
  while (true) {
    const auto found = select->step();
    if (!found || !*found) return found;
    if (has_chunks && history::chunk_checksum(select->integer(0), select->integer(1),
                                              select->bytes(3)) != select->integer(2)) {
      return make_error(ErrorCode::corrupt, "the history is damaged: chunk " +
                                                std::to_string(select->integer(0)) +
                                                " has a checksum mismatch");
    }
    if (auto dumped = dump_table_row(table, *select, rows); !dumped) return dumped;
  }
}

Status dump_history(const std::string& path, RowSink& rows) {
  auto connection = backup::open_held(path);
  if (!connection) return std::move(connection).error();
  Writer out = rows.begin(RowKind::history);
  for (const char* pragma : {"PRAGMA application_id", "PRAGMA user_version"}) {
    const auto value = (*connection)->query_integer(pragma);
    if (!value) return value.error();
    out.zigzag(*value);
  }
  if (auto ended = rows.end(); !ended) return ended;
  const auto tables = tables_of(**connection);
  if (!tables) return tables.error();
  for (const HistoryTable& table : *tables) {
    if (auto dumped = dump_table(**connection, table, rows); !dumped) return dumped;
  }
  return {};
}

Error unreadable_attachment(const std::string& path, int reason) {
  return make_error(ErrorCode::io, "cannot be read: " + std::generic_category().message(reason),
                    path);
}

Status copy_attachment(const std::string& path, std::uint64_t bytes,
                       const std::function<Status(std::string_view)>& out) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return unreadable_attachment(path, errno);
  std::string piece(std::min<std::uint64_t>(bytes, bytes_between_checks), '\0');
  while (bytes > 0) {
    const ssize_t count =
        ::read(file.get(), piece.data(), std::min<std::uint64_t>(piece.size(), bytes));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return unreadable_attachment(path, count < 0 ? errno : EIO);
    const auto size = static_cast<std::size_t>(count);
    if (auto written = out({piece.data(), size}); !written) return written;
    bytes -= size;
  }
  return {};
}

// The name determines the contents. The time changes if a damaged copy has been replaced.
Status dump_attachment(const std::string& directory, const DumpedAttachment& file,
                       const CipherPtr& cipher, RowSink& rows) {
  const std::string path = directory + '/' + file.stored_name;
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return unreadable_attachment(path, errno);
  Writer out = rows.begin(RowKind::file);
  rows.key += file.name;
  out.varint(file.bytes);
  out.raw(file.name);
  return rows.end_with_contents(
      file.bytes, static_cast<std::uint64_t>(status.st_mtime), [&](const auto& contents) {
        return cipher ? decrypt_attachment(directory, file, cipher, contents)
                      : copy_attachment(path, file.bytes, contents);
      });
}

}  // namespace

Result<DumpSummary> write_dump(const std::string& directory, const std::vector<StoreFile>& files,
                               Differ& out, Backup& about, const TransferHooks& hooks) {
  const std::string history = history::archive_path(directory);
  bool has_history = false;
  REJOIN_TRY_ASSIGN(const CipherPtr cipher, cipher_of(directory));
  for (const StoreFile& file : files) {
    about.bytes += file.bytes;
    has_history = has_history || directory + '/' + file.name == history;
  }

  RowSink rows(out, about.bytes, hooks);
  StoreDumper store(rows, about);
  const auto position = backup::scan_held_store(directory, files, store);
  if (!position) return position.error();
  Status status = has_history ? dump_history(history, rows) : Status();
  for (const DumpedAttachment& file : attachments_to_dump(files, cipher.get())) {
    if (status) status = dump_attachment(directory, file, cipher, rows);
  }
  rows.begin(RowKind::end);
  if (status) status = rows.end();
  if (!status) return std::move(status).error();
  return rows.summary(*position);
}

}  // namespace rejoin::node::s3
