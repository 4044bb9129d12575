// A dump is a node's store, history and attachments as one sorted sequence of rows. It does not
// depend on how the databases have laid out their pages.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/s3_backup.h"
#include "s3/format/manifest.h"

struct XXH3_state_s;

namespace rejoin::node::s3 {

class Differ;
class PatchReader;

enum class RowKind : std::uint8_t {
  space = 1,
  cell = 2,
  record = 3,
  history = 4,  // the application id and format of history.db
  table = 5,
  table_row = 6,
  file = 7,  // its contents follow the row
  end = 8,
};

enum class ColumnType : std::uint8_t { null, integer, text, blob };

// Hashes the rows of a dump. It omits attachments, which are not read again for an increment, and
// carry their own hashes.
class DumpHash {
 public:
  DumpHash();
  void add(std::string_view row);
  std::string finish() const;

 private:
  std::unique_ptr<XXH3_state_s, void (*)(XXH3_state_s*)> state_;
};

// Verifies and dumps pinned files. It sets `about.spaces` and `about.bytes`.
Result<DumpSummary> write_dump(const std::string& directory, const std::vector<StoreFile>& files,
                               Differ& out, Backup& about, const TransferHooks& hooks);

class DumpVisitor {
 public:
  virtual ~DumpVisitor() = default;
  // Receives every row except those of files.
  virtual Status row(RowKind /*kind*/, std::string_view /*fields*/) { return {}; }
  virtual Status begin_file(std::string_view /*name*/) { return {}; }
  virtual Status file_contents(std::string_view /*piece*/) { return {}; }
  virtual Status end_file() { return {}; }
};

// The visitor gets the `end` row only if the dump matches `expected`.
Status read_dump(PatchReader& in, const DumpSummary& expected, DumpVisitor& visitor,
                 const TransferHooks& hooks);

Error invalid_dump(const std::string& what);

}  // namespace rejoin::node::s3
