// Rewrites the database of a closed store in the formats of earlier releases.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "storage/snapshot/rows.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::sqlite {

inline void rewrite_in_format_5(const std::string& path, const std::string& vfs) {
  const auto database = Connection::open(path, SQLITE_OPEN_READWRITE, vfs).value();
  database->execute("DROP INDEX spaces_by_name;DROP INDEX log_by_space;PRAGMA user_version=5")
      .value();
}

struct AllRows : ScanVisitor {
  Status space(const SpaceRow& row) override {
    spaces.push_back(row);
    return {};
  }
  Status cell(std::int64_t space, std::string_view key, std::string_view bytes) override {
    cells[space].emplace(key, bytes);
    return {};
  }
  Status record(std::int64_t space, RecordKind kind, std::string_view bytes) override {
    append_record(records[space], kind, bytes);
    return {};
  }

  std::vector<SpaceRow> spaces;
  std::map<std::int64_t, std::map<std::string, std::string>> cells;
  std::map<std::int64_t, std::string> records;
};

// Formats 1 and 2 have the same tables.
inline void rewrite_in_format_3(const std::string& path, const std::string& vfs) {
  const auto database = Connection::open(path, SQLITE_OPEN_READWRITE, vfs).value();
  AllRows all;
  const RootRow root = scan(*database, all).value();
  std::string sql =
      "BEGIN;DROP TABLE root;DROP TABLE spaces;DROP TABLE log;DROP TABLE blocks;"
      "PRAGMA user_version=3;";
  for (const char* table : schema_of(3)) sql.append(table).append(";");
  database->execute(sql.c_str()).value();

  RowWriter rows = RowWriter::prepare(*database, {root.commits, root.link, {}, {}}, 1000).value();
  Statement put_cell = database->prepare("INSERT INTO cells VALUES(?, ?, ?, ?)").value();
  for (SpaceRow& space : all.spaces) {
    space.cells = {};
    for (const auto& [key, bytes] : all.cells[space.id]) {
      const std::int64_t checksum = cell_checksum(space.id, key, bytes);
      space.cells.add(checksum);
      put_cell.bind(1, space.id).bind_blob(2, key).bind(3, checksum).bind_blob(4, bytes);
      put_cell.run().value();
    }
    rows.put_space(space).value();
  }
  for (const auto& [space, records] : all.records) rows.append_log(space, records).value();
  rows.put_root().value();
  database->execute("COMMIT").value();
}

}  // namespace rejoin::node::sqlite
