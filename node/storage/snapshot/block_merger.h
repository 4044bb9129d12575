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

  // Also updates `space.cells`. Between two calls of `pause`, it does a few milliseconds of work;
  // during one, the blocks are consistent.
  using Pause = std::function<void()>;
  Status merge(SpaceRow& space, const Changes::Cells& changes, const Pause& pause);
  Status remove_all(std::int64_t space, const Pause& pause);

 private:
  struct Cursor {
    Changes::Cells::const_iterator next, end;
    bool has_deleted = false;  // a stored cell, in the current run
  };

  BlockMerger(Connection& connection, BlockWriter writer);
  Status merge_run(SpaceRow& space, Cursor& changes);
  // Moves the cells of the block that covers `key` into the run, with their changes.
  Result<BlockEnd> merge_block(SpaceRow& space, std::string_view key, bool begins_run,
                               Cursor& changes);
  // Writes the changes whose keys are less than `limit`, or all of them.
  Status add_before(std::optional<std::string_view> limit, Cursor& changes);

  Connection* connection_;
  BlockWriter writer_;
  Statement select_, remove_, remove_some_;
};

}  // namespace rejoin::node::sqlite
