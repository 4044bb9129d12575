// Cells are stored in compressed blocks of consecutive keys, one row each. The encoding is in
// docs/internals/formats.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "storage/format.h"

namespace rejoin::node::sqlite {

using CellSink = std::function<Status(std::string_view key, std::string_view bytes)>;

// The columns of a row that read_block() expects, in its order.
inline constexpr const char* select_blocks = "SELECT space, first, checksum, bytes FROM blocks";

// Verifies the block at the current row of `select`, and passes its cells to `sink` in key order.
Status read_block(const Connection& connection, const Statement& select, const CellSink& sink);

// Cuts a run of cells into blocks, and inserts them.
class BlockWriter {
 public:
  // Blocks have about `block_bytes` before compression. A larger cell gets a block of its own, so
  // that a change to its neighbours does not rewrite it.
  static Result<BlockWriter> prepare(Connection& connection, std::size_t block_bytes);

  // Keys must ascend within a run. `space.cells` counts each inserted block, so `space` must stay
  // valid until the run ends. A cell of another space ends the run.
  Status add(SpaceRow& space, std::string_view key, std::string_view bytes);
  Status end_run();
  // Whether the run has cells, but too few to be worth a block.
  bool is_underfull() const;

 private:
  struct Block {
    std::string first;  // key
    std::string cells;
  };

  BlockWriter(Statement insert, std::size_t block_bytes);
  Status insert(Block& block);

  Statement insert_;
  std::size_t block_bytes_;
  SpaceRow* space_ = nullptr;
  Block full_;  // held back, so that a short end of the run can join it
  Block open_;
  std::string last_key_;
};

}  // namespace rejoin::node::sqlite
