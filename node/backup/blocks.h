// A backup as a sequence of blocks: docs/internals/formats.md, "Backups".
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node::backup {

enum class BlockKind : std::uint8_t { head = 1, file = 2, piece = 3, end = 4 };

inline constexpr std::size_t piece_bytes_max = 1u << 20;  // of a file, before it is packed

class BlockWriter {
 public:
  explicit BlockWriter(const std::function<Status(std::string_view)>& out) : out_(out) {}
  Status begin();
  Status write(BlockKind kind, std::string_view contents);

 private:
  const std::function<Status(std::string_view)>& out_;
  std::uint64_t checksum_ = 0;  // of the last block, and so of all
};

struct Block {
  BlockKind kind = BlockKind::head;
  std::string contents;
};

// Reads as much as it needs, from a file or a pipe.
class BlockReader {
 public:
  BlockReader(int descriptor, std::string name) : descriptor_(descriptor), name_(std::move(name)) {}
  Status begin();
  Result<Block> next();
  Status expect_end();  // nothing may follow

  // Of what the last block holds.
  Error damaged(const std::string& what) const;

 private:
  Result<std::string> read(std::size_t size);  // fewer bytes only at the end
  Error cut_short() const;

  const int descriptor_;
  const std::string name_;
  std::uint64_t at_ = 0;
  std::uint64_t block_at_ = 0;
  std::uint64_t checksum_ = 0;
};

}  // namespace rejoin::node::backup
