// Writes the rows of the tables `log`, `spaces` and `root`, and keeps their sums in the root row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "storage/format.h"

namespace rejoin::node::sqlite {

class RowWriter {
 public:
  // `root` describes the rows that exist. Records beyond `row_bytes_max` take several rows.
  static Result<RowWriter> prepare(Connection& connection, const RootRow& root,
                                   std::size_t row_bytes_max);

  Status append_log(std::int64_t space, std::string_view records);
  // If it replaces a row, the caller removes that row's checksum from root().
  Status put_space(const SpaceRow& row);
  Status put_root();
  RootRow& root() { return root_; }

 private:
  Connection* connection_ = nullptr;
  Statement put_log_, update_space_, put_space_, put_root_;
  RootRow root_;
  std::size_t row_bytes_max_ = 0;
  std::int64_t last_lsn_ = 0;
};

}  // namespace rejoin::node::sqlite
