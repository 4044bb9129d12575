// Reads the rows of the tables `spaces` and `log` in bounded memory, and verifies each one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/format.h"

namespace rejoin::node::sqlite {

class RowReader {
 public:
  static Result<RowReader> prepare(Connection& connection);
  bool has_indexes() const { return has_indexes_; }

  // ---- Single rows ----

  // The space with the least id that is not less than `id`.
  Result<std::optional<SpaceRow>> space_from(std::int64_t id);
  // These two require the indexes.
  Result<std::optional<SpaceRow>> space_named(std::string_view name);
  Result<std::optional<SpaceRow>> space_after(std::string_view name);
  // The concatenated records of a space.
  Result<std::string> log_of(std::int64_t space);

  // The spaces that have these names, by id. Without the indexes, it reads all rows.
  Result<std::vector<SpaceRow>> spaces_named(const std::set<std::string_view>& names,
                                             const RootRow& root,
                                             const std::function<void()>& pause);

  // ---- Whole tables, verified against the root row ----

  using SpaceSink = std::function<Status(SpaceRow row)>;
  Status for_each_space(const RootRow& root, const SpaceSink& sink);  // by id
  // The size of log_of() for each space that has a log.
  Result<std::map<std::int64_t, std::size_t>> log_sizes(const RootRow& root);
  // quick_check does not compare an index with its table.
  Status verify_indexes(const RootRow& root);

 private:
  explicit RowReader(Connection& connection) : connection_(&connection) {}
  Result<std::optional<SpaceRow>> next_space(Statement& select) const;
  Result<std::optional<SpaceRow>> first_space(Statement& select) const;
  using LogSink =
      std::function<void(std::int64_t space, std::string_view records, std::int64_t checksum)>;
  Status read_log(Statement& select, const LogSink& sink) const;

  Connection* connection_;
  bool has_indexes_ = false;
  Statement from_id_, from_name_, before_name_, log_of_;
};

}  // namespace rejoin::node::sqlite
