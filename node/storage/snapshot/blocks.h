// Cells are stored in compressed blocks of consecutive keys, one row each. The encoding is in
// docs/internals/formats.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "storage/format.h"

namespace rejoin::node::sqlite {

using CellSink = std::function<Status(std::string_view key, std::string_view bytes)>;

// The columns of a row that read_block() expects, in its order.
inline constexpr const char* select_blocks = "SELECT space, first, checksum, bytes FROM blocks";

// A block covers the keys from its `first` up to its end, which is the `first` of the next block.
// The blocks of a space cover all keys, so a lost block is not mistaken for absent cells.
using BlockEnd = std::optional<std::string>;  // nothing: the block is the last one

// Verifies the block at the current row of `select`, and passes its cells to `sink` in key order.
Result<BlockEnd> read_block(const Connection& connection, const Statement& select,
                            const CellSink& sink);

// Appended to select_blocks, it finds the block of a space that should cover a key.
inline constexpr const char* covering_block =
    " WHERE space = ? AND first <= ? ORDER BY first DESC LIMIT 1";
Error missing_block(const Connection& connection, std::int64_t space, std::string_view key);

// Cuts a run of cells into blocks, and inserts them.
class BlockWriter {
 public:
  // Blocks have about `block_bytes` before compression. A larger cell gets a block of its own, so
  // that a change to its neighbours does not rewrite it.
  static Result<BlockWriter> prepare(Connection& connection, std::size_t block_bytes);

  // A run covers the keys from `first` to `end`, and has at least one block. `space.cells` counts
  // each inserted block, so `space` must stay valid until the run ends.
  void begin_run(SpaceRow& space, std::string first);
  Status add(std::string_view key, std::string_view bytes);  // keys must ascend
  Status end_run(const BlockEnd& end);

  // Whether the run has too few cells to be worth a block.
  bool is_underfull() const;

 private:
  struct Block {
    std::string first;  // key
    std::string cells;
  };

  BlockWriter(Statement insert, std::size_t block_bytes);
  Status insert(Block& block, std::string_view end);

  Statement insert_;
  std::size_t block_bytes_max_;
  std::size_t block_bytes_ = 0;  // in the current run
  SpaceRow* space_ = nullptr;
  Block full_;  // held back, so that a short end of the run can join it
  Block open_;
  std::string last_key_;
  bool is_open_large_ = false;  // it consists of one large cell
};

}  // namespace rejoin::node::sqlite
