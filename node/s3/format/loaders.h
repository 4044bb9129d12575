// Rebuilds a node's files from the rows of a dump.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backup/restore.h"
#include "s3/format/dump.h"
#include "storage/snapshot/scan.h"

namespace rejoin::node::s3 {

// Passes the store's rows to `store`, writes the history to `history_path`, and passes attachments
// to `files`. It skips attachments that already exist in `folder`.
class DumpLoader final : public DumpVisitor {
 public:
  DumpLoader(sqlite::ScanVisitor& store, std::string history_path, std::string folder,
             const backup::Receiver& files);

  Status row(RowKind kind, std::string_view fields) override;
  Status begin_file(std::string_view name) override;
  Status file_contents(std::string_view piece) override;
  Status end_file() override;

 private:
  Status store_row(RowKind kind, std::string_view fields);
  Status begin_history(std::string_view fields);
  Status begin_table(std::string_view fields);
  Status insert_row(std::string_view fields);
  Status end_history();

  sqlite::ScanVisitor& store_;
  std::string history_path_;
  std::string folder_;
  const backup::Receiver& files_;
  RowKind last_kind_ = RowKind::space;
  std::vector<std::int64_t> spaces_;  // ascending
  std::int64_t cell_space_ = 0;
  std::unique_ptr<sqlite::Connection> history_;
  sqlite::Statement insert_;
  int columns_ = 0;  // of the current table
  bool skips_file_ = false;
};

}  // namespace rejoin::node::s3
