// Compares a dump with the index of the previous one, and writes the patch and the next index.
//
// Comparing files would not do: a changed cell rewrites its whole compressed block, so a few
// scattered changes touch most pages of a store. Instead, sorted rows are compared in small groups.
// The hash of a row's key decides whether it begins a group, so a change affects only its own.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "s3/format/index.h"
#include "s3/format/patch.h"

namespace rejoin::node::s3 {

// Keys should ascend. If they do not, the patch is larger than necessary, but still correct.
class Differ {
 public:
  static constexpr std::size_t fingerprint_key_bytes = 16;

  // `previous` is null for a full backup. Otherwise its fingerprint key must be this one.
  Differ(std::string fingerprint_key, IndexReader* previous, IndexWriter& next, PatchWriter& patch);

  Status add_row(std::string_view key, std::string_view row);
  // Adds bytes that are identified by `version`, and reads them only if that has changed.
  using Produce = std::function<Status(const std::function<Status(std::string_view)>& out)>;
  Status add_immutable(std::string_view key, std::uint64_t bytes, std::uint64_t version,
                       const Produce& produce);
  Status finish();

 private:
  Status end_group();
  Status add_range(std::string_view bytes);
  // Records `entry_`. Returns true if the patch copies its bytes from the previous dump.
  Result<bool> reuse();
  Status advance();

  std::string fingerprint_key_;
  IndexReader* previous_;
  IndexWriter& next_;
  PatchWriter& patch_;
  const IndexEntry* old_ = nullptr;  // the first one that is neither copied nor skipped
  IndexEntry entry_;
  std::string group_;
};

}  // namespace rejoin::node::s3
