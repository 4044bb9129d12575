// Merges changed cells into the blocks of a database. Other blocks are neither read nor written.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/changes.h"
#include "storage/snapshot/blocks.h"

namespace rejoin::node::sqlite {

class BlockMerger {
 public:
  static Result<BlockMerger> prepare(Connection& connection, std::size_t block_bytes);

  // Also updates `space.cells`.
  Status merge(SpaceRow& space, const Changes::Cells& changes);

 private:
  // A block is named by its first key. It covers the keys from there to the next block.
  using BlockKey = std::optional<std::string>;
  struct Cursor {
    Changes::Cells::const_iterator next, end;
    bool has_deleted = false;  // a stored cell, in the current run
  };

  BlockMerger(Connection& connection, BlockWriter writer);
  static Result<BlockKey> find(Statement& query, std::int64_t space, std::string_view key);
  Status merge_run(SpaceRow& space, Cursor& changes);
  Status merge_block(SpaceRow& space, const std::string& first, Cursor& changes);
  // Writes the changes whose keys are less than `limit`, or all of them.
  Status add_before(SpaceRow& space, std::optional<std::string_view> limit, Cursor& changes);

  Connection* connection_;
  BlockWriter writer_;
  Statement at_or_before_, after_, select_, remove_;
};

}  // namespace rejoin::node::sqlite
