// A backup as a sequence of blocks: docs/internals/formats.md, "Backups".
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/encryption/keyring.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node::backup {

enum class BlockKind : std::uint8_t { head = 1, file = 2, piece = 3, end = 4 };

inline constexpr std::size_t piece_bytes_max = 1u << 20;  // of a file, before it is packed

// The data key of a store. Both fields are empty if it is not encrypted.
struct StoreKey {
  CipherPtr cipher = {};
  std::string wrapped = {};
};
// Of a directory that is plain or unlocked.
Result<StoreKey> store_key_of(const std::string& directory);

class BlockWriter {
 public:
  explicit BlockWriter(const std::function<Status(std::string_view)>& out) : out_(out) {}
  Status begin(const StoreKey& key = {});
  Status write(BlockKind kind, std::string_view contents);

 private:
  const std::function<Status(std::string_view)>& out_;
  std::uint64_t checksum_ = 0;  // of the last block, and so of all
  CipherPtr cipher_;
  std::uint64_t stream_id_ = 0;
  std::uint64_t blocks_ = 0;
};

struct Block {
  BlockKind kind = BlockKind::head;
  std::string contents;
};

// Reads as much as it needs, from a file or a pipe.
class BlockReader {
 public:
  BlockReader(int descriptor, std::string name) : descriptor_(descriptor), name_(std::move(name)) {}
  // Calls `unwrap` if the blocks are encrypted.
  using Unwrap = std::function<Result<CipherPtr>(std::string_view wrapped_key)>;
  Status begin(const Unwrap& unwrap);
  const StoreKey& key() const { return key_; }
  Result<Block> next();
  Status expect_end();  // nothing may follow

  // Of what the last block holds.
  Error damaged(const std::string& what) const;

 private:
  Result<std::string> read(std::size_t size);  // fewer bytes only at the end
  Error cut_short() const;
  Status begin_encrypted(const Unwrap& unwrap);

  const int descriptor_;
  const std::string name_;
  std::uint64_t at_ = 0;
  std::uint64_t block_at_ = 0;
  std::uint64_t checksum_ = 0;
  StoreKey key_;
  std::uint64_t stream_id_ = 0;
  std::uint64_t blocks_ = 0;
};

}  // namespace rejoin::node::backup
