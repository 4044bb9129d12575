#include "s3/format/loaders.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/may_exist.h"
#include "rejoin/crdt/codec.h"
#include "storage/sqlite/file.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::uint64_t table_columns_max = 100;

Error invalid_row() { return invalid_dump("a row cannot be parsed, or is out of order"); }

}  // namespace

DumpLoader::DumpLoader(sqlite::ScanVisitor& store, std::string history_path, std::string folder,
                       const backup::Receiver& files)
    : store_(store),
      history_path_(std::move(history_path)),
      folder_(std::move(folder)),
      files_(files) {}

Status DumpLoader::row(RowKind kind, std::string_view fields) {
  const RowKind before = std::exchange(last_kind_, kind);
  if (kind < before && kind != RowKind::table) return invalid_row();
  switch (kind) {
    case RowKind::history:
      return history_ ? invalid_row() : begin_history(fields);
    case RowKind::table:
      return history_ ? begin_table(fields) : invalid_row();
    case RowKind::table_row:
      return columns_ > 0 ? insert_row(fields) : invalid_row();
    case RowKind::end: {
      const Status ended = store_.end();
      return ended && history_ ? end_history() : ended;
    }
    default:
      return store_row(kind, fields);
  }
}

Status DumpLoader::store_row(RowKind kind, std::string_view fields) {
  Reader in(fields);
  const std::int64_t space = in.zigzag();
  if (kind == RowKind::space) {
    sqlite::SpaceRow row;
    row.id = space;
    row.name = in.bytes(in.remaining());
    row.replica = in.replica();
    row.last_time.value = in.varint();
    row.state_hash = sqlite::decode_hash(in.bytes(in.remaining()));
    row.header = in.raw(in.remaining());
    if (!in.ok() || space <= (spaces_.empty() ? 0 : spaces_.back())) return invalid_row();
    spaces_.push_back(space);
    return store_.space(row);
  }
  if (!std::ranges::binary_search(spaces_, space)) return invalid_row();
  if (kind == RowKind::cell) {
    const std::string_view key = in.bytes(in.remaining());
    if (!in.ok() || space < std::exchange(cell_space_, space)) return invalid_row();
    return store_.cell(space, key, in.raw(in.remaining()));
  }
  const std::uint8_t record_kind = in.u8();
  if (!in.ok()) return invalid_row();
  return store_.record(space, static_cast<RecordKind>(record_kind), in.raw(in.remaining()));
}

Status DumpLoader::begin_history(std::string_view fields) {
  // This creates the file for its owner only.
  if (auto file = sqlite::File::open_to_write(sqlite3_vfs_find(nullptr), history_path_); !file) {
    return file.error();
  }
  auto connection = sqlite::Connection::open_in(
      std::filesystem::path(history_path_).parent_path(), history_path_,
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE);
  if (!connection) return std::move(connection).error();
  history_ = *std::move(connection);
  Reader in(fields);
  std::string sql =
      "PRAGMA locking_mode=EXCLUSIVE;PRAGMA journal_mode=OFF;PRAGMA synchronous=OFF;"
      "PRAGMA trusted_schema=OFF;BEGIN IMMEDIATE;";
  sql += "PRAGMA application_id=" + std::to_string(in.zigzag()) + ';';
  sql += "PRAGMA user_version=" + std::to_string(in.zigzag());
  return history_->execute(sql.c_str());
}

Status DumpLoader::begin_table(std::string_view fields) {
  Reader in(fields);
  const std::string name(in.bytes(in.remaining()));
  columns_ = static_cast<int>(in.varint_at_most(table_columns_max));
  const std::string definition(in.raw(in.remaining()));
  if (columns_ == 0 || name.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") != name.npos ||
      !definition.starts_with("CREATE TABLE " + name + '(')) {
    return invalid_row();
  }
  auto create = history_->prepare(definition.c_str());  // at most one statement
  if (auto created = create ? create->run() : create.error(); !created) return created;
  std::string sql = "INSERT INTO " + name + " VALUES(?";
  for (int column = 1; column < columns_; ++column) sql += ",?";
  return history_->prepare_all({{&insert_, (sql + ')').c_str()}});
}

Status DumpLoader::insert_row(std::string_view fields) {
  Reader in(fields);
  for (int column = 1; column <= columns_; ++column) {
    const auto type = static_cast<ColumnType>(in.u8());
    if (type == ColumnType::null) {
      insert_.bind_null(column);
    } else if (type == ColumnType::integer) {
      insert_.bind(column, in.zigzag());
    } else if (type == ColumnType::text) {
      insert_.bind_text(column, in.bytes(in.remaining()));
    } else {
      insert_.bind_blob(column, in.bytes(in.remaining()));
    }
  }
  return in.ok() && in.at_end() ? insert_.run() : invalid_row();
}

Status DumpLoader::end_history() {
  insert_ = {};
  Status status = history_->execute("COMMIT");
  if (status) status = history_->sync();
  history_.reset();
  return status;
}

Status DumpLoader::begin_file(std::string_view name) {
  skips_file_ = may_exist(folder_ + '/' + std::string(name));
  return skips_file_ ? Status() : files_.begin_file(name);
}

Status DumpLoader::file_contents(std::string_view piece) {
  return skips_file_ ? Status() : files_.write(piece);
}

Status DumpLoader::end_file() { return skips_file_ ? Status() : files_.end_file(); }

}  // namespace rejoin::node::s3
