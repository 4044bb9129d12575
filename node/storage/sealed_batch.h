// The changes of a commit in an encrypted log. They are sealed in chunks, so that one cell can be
// read without decrypting the whole commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "rejoin/node/cipher.h"

namespace rejoin::node::sqlite {

class SealedBatch {
 public:
  struct Range {
    std::size_t offset = 0;
    std::size_t size = 0;
  };

  SealedBatch(const Cipher& cipher, std::int64_t commit, std::size_t plain_bytes)
      : cipher_(cipher), commit_(commit), plain_bytes_(plain_bytes) {}

  // Appends to `out`.
  static void seal(const Cipher& cipher, std::int64_t commit, std::string_view plain,
                   std::string& out);
  // Returns the changes, which then are at the start of `sealed`. Nothing if it is not authentic.
  static std::optional<std::string_view> open_in_place(const Cipher& cipher, std::int64_t commit,
                                                       std::span<char> sealed);

  // The chunks that contain a range of the changes.
  Range chunks_of(Range plain) const;
  // Returns that range of the changes, given those chunks.
  std::optional<std::string> open(Range plain, std::string_view chunks) const;

 private:
  Cipher::Context context_of(std::size_t chunk) const;

  const Cipher& cipher_;
  std::int64_t commit_;
  std::size_t plain_bytes_;
};

}  // namespace rejoin::node::sqlite
