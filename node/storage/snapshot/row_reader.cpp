#include "storage/snapshot/row_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace rejoin::node::sqlite {
namespace {

std::string select_spaces(const char* clauses) {
  return std::string(
             "SELECT id, name, replica, last_time, cells, cells_sum, state_hash, header, checksum "
             "FROM spaces ") +
         clauses;
}

std::string select_log(const char* clauses) {
  return std::string("SELECT lsn, space, more, records, checksum FROM log ") + clauses;
}

Error damaged_space_row(const Connection& connection, std::int64_t id, const char* how) {
  return connection.corrupt("row " + std::to_string(id) + " of its spaces table " + how);
}

}  // namespace

Result<RowReader> RowReader::prepare(Connection& connection) {
  const auto format = connection.query_integer("PRAGMA user_version");
  if (!format) return format.error();
  RowReader reader(connection);
  reader.has_indexes_ = *format >= first_indexed_version;
  const Status prepared = connection.prepare_all({
      {&reader.from_id_, select_spaces("WHERE id >= ? ORDER BY id LIMIT 1").c_str()},
      {&reader.from_name_, select_spaces("WHERE name >= ? ORDER BY name LIMIT 1").c_str()},
      {&reader.before_name_, select_spaces("WHERE name < ? ORDER BY name DESC LIMIT 1").c_str()},
      {&reader.log_of_, select_log("WHERE space = ? ORDER BY lsn").c_str()},
  });
  if (!prepared) return prepared.error();
  return reader;
}

Result<std::optional<SpaceRow>> RowReader::next_space(Statement& select) const {
  const Result<bool> found = select.step();
  if (!found) return found.error();
  if (!*found) return std::optional<SpaceRow>();
  SpaceRow row;
  row.id = select.integer(0);
  const std::string_view replica = select.bytes(2);
  row.state_hash = decode_hash(select.bytes(6));
  if (!select.is_text(1) || replica.size() != row.replica.bytes.size() || !select.is_integer(3) ||
      !select.is_integer(4) || !select.is_integer(5) ||
      select.is_null(6) == row.state_hash.has_value() || !select.is_blob(7)) {
    return damaged_space_row(*connection_, row.id, "was modified");
  }
  row.name = select.bytes(1);
  std::memcpy(row.replica.bytes.data(), replica.data(), replica.size());
  row.last_time.value = static_cast<std::uint64_t>(select.integer(3));
  row.cells.rows = select.integer(4);
  row.cells.sum = static_cast<std::uint64_t>(select.integer(5));
  row.header = select.bytes(7);
  if (select.integer(8) != row.checksum()) {
    return damaged_space_row(*connection_, row.id, "fails its checksum");
  }
  return std::optional(std::move(row));
}

Result<std::optional<SpaceRow>> RowReader::first_space(Statement& select) const {
  auto row = next_space(select);
  select.reset();
  return row;
}

Result<std::optional<SpaceRow>> RowReader::space_from(std::int64_t id) {
  return first_space(from_id_.bind(1, id));
}

Result<std::optional<SpaceRow>> RowReader::space_named(std::string_view name) {
  auto row = first_space(from_name_.bind_text(1, name));
  if (!row) return row;
  if (const std::optional<SpaceRow>& found = *row; found && found->name == name) return row;
  // A binary search that a damaged entry misleads ends next to that entry. SQLite reads the name
  // from the index, so the checksums of both neighbours show that the space is really absent.
  if (auto before = first_space(before_name_.bind_text(1, name)); !before) return before;
  return std::optional<SpaceRow>();
}

Result<std::optional<SpaceRow>> RowReader::space_after(std::string_view name) {
  const std::string successor = std::string(name) + '\0';
  return first_space(from_name_.bind_text(1, successor));
}

Result<std::vector<SpaceRow>> RowReader::spaces_named(const std::set<std::string_view>& names,
                                                      const RootRow& root,
                                                      const std::function<void()>& pause) {
  std::vector<SpaceRow> rows;
  if (!has_indexes_) {
    const Status read = for_each_space(root, [&](SpaceRow row) {
      if (names.contains(row.name)) rows.push_back(std::move(row));
      return Status();
    });
    if (!read) return read.error();
    return rows;
  }
  for (const std::string_view name : names) {
    auto found = space_named(name);
    if (!found) return std::move(found).error();
    if (std::optional<SpaceRow>& row = *found) rows.push_back(*std::move(row));
    pause();
  }
  std::ranges::sort(rows, {}, &SpaceRow::id);
  return rows;
}

Status RowReader::for_each_space(const RootRow& root, const SpaceSink& sink) {
  auto select = connection_->prepare(select_spaces("ORDER BY id").c_str());
  if (!select) return std::move(select).error();
  RowSum sum;
  for (std::int64_t last_id = 0;;) {
    auto next = next_space(*select);
    if (!next) return std::move(next).error();
    std::optional<SpaceRow>& row = *next;
    if (!row) break;
    if (std::exchange(last_id, row->id) >= row->id) {
      return damaged_space_row(*connection_, row->id, "is out of order");
    }
    sum.add(select->integer(8));
    REJOIN_TRY(sink(*std::move(row)));
  }
  if (sum != root.spaces) return connection_->corrupt("its spaces do not match its root row");
  return {};
}

Status RowReader::read_log(Statement& select, const LogSink& sink) const {
  while (true) {
    const Result<bool> found = select.step();
    if (!found || !*found) return found;
    const std::int64_t lsn = select.integer(0);
    const std::int64_t space = select.integer(1);
    const std::int64_t checksum = select.integer(4);
    if (checksum != log_checksum(lsn, space, select.integer(2) != 0, select.bytes(3))) {
      select.reset();
      return connection_->corrupt("log row " + std::to_string(lsn) + " fails its checksum");
    }
    sink(space, select.bytes(3), checksum);
  }
}

Result<std::string> RowReader::log_of(std::int64_t space) {
  std::string log;
  const Status read = read_log(log_of_.bind(1, space), [&](std::int64_t, std::string_view records,
                                                           std::int64_t) { log += records; });
  if (!read) return read.error();
  return log;
}

Result<std::map<std::int64_t, std::size_t>> RowReader::log_sizes(const RootRow& root) {
  const char* order = has_indexes_ ? "INDEXED BY log_by_space ORDER BY space" : "";
  auto select = connection_->prepare(select_log(order).c_str());
  if (!select) return std::move(select).error();
  std::map<std::int64_t, std::size_t> sizes;
  RowSum sum;
  const Status read =
      read_log(*select, [&](std::int64_t space, std::string_view records, std::int64_t checksum) {
        sizes[space] += records.size();
        sum.add(checksum);
      });
  if (!read) return read.error();
  if (sum != root.log) return connection_->corrupt("its log rows do not match its root row");
  return sizes;
}

Status RowReader::verify_indexes(const RootRow& root) {
  if (!has_indexes_) return {};
  auto select =
      connection_->prepare(select_spaces("INDEXED BY spaces_by_name ORDER BY name").c_str());
  if (!select) return std::move(select).error();
  RowSum sum;
  for (std::optional<std::string> last_name;;) {
    auto next = next_space(*select);
    if (!next) return std::move(next).error();
    std::optional<SpaceRow>& row = *next;
    if (!row) break;
    if (last_name >= row->name) {
      return damaged_space_row(*connection_, row->id, "has a duplicate or misplaced name");
    }
    last_name = std::move(row->name);
    sum.add(select->integer(8));
  }
  if (sum != root.spaces) return connection_->corrupt("some spaces are not in its index");
  return log_sizes(root);
}

}  // namespace rejoin::node::sqlite
