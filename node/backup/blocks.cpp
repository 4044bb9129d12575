#include "backup/blocks.h"

#include <unistd.h>

#include <array>
#include <bit>
#include <cerrno>
#include <cstring>

#include "base/encryption/data_key.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"

namespace rejoin::node::backup {
namespace {

constexpr std::string_view magic = "RJNBAK1\n";
constexpr std::string_view encrypted_magic = "RJNBAK2\n";
constexpr std::string_view magic_of_all = "RJNBAK";
constexpr std::size_t head_bytes = 9;  // kind, length
constexpr std::size_t contents_max = 64u << 20;

Cipher::Context block_context(std::uint64_t stream_id, std::uint64_t index, BlockKind kind) {
  return {Cipher::Purpose::backup, {stream_id, index, static_cast<std::uint64_t>(kind)}};
}

}  // namespace

Result<StoreKey> store_key_of(const std::string& directory) {
  REJOIN_TRY_ASSIGN(CipherPtr cipher, cipher_of(directory));
  if (!cipher) return StoreKey();
  REJOIN_TRY_ASSIGN(std::string wrapped, read_wrapped_key(directory));
  if (!is_intact_wrapped_key(wrapped)) return damaged_key_error(data_key_path(directory));
  return StoreKey{std::move(cipher), std::move(wrapped)};
}

Status BlockWriter::begin(const StoreKey& key) {
  cipher_ = key.cipher;
  if (!cipher_) return out_(magic);
  std::array<unsigned char, sizeof stream_id_> random{};
  Cipher::fill_random(random);
  stream_id_ = std::bit_cast<std::uint64_t>(random);
  std::string header = std::string(encrypted_magic) + key.wrapped;
  Writer(header).fixed64(stream_id_);
  return out_(header);
}

Status BlockWriter::write(BlockKind kind, std::string_view contents) {
  std::string sealed;
  if (cipher_) {
    cipher_->seal(contents, block_context(stream_id_, blocks_++, kind), sealed);
    contents = sealed;
  }
  std::string block;
  Writer to(block);
  to.u8(static_cast<std::uint8_t>(kind));
  to.fixed64(contents.size());
  to.raw(contents);
  checksum_ = hash_bytes(block, checksum_).low;
  to.fixed64(checksum_);
  return out_(block);
}

Status BlockReader::begin_encrypted(const Unwrap& unwrap) {
  REJOIN_TRY_ASSIGN(const std::string header, read(wrapped_key_bytes + sizeof stream_id_));
  if (header.size() < wrapped_key_bytes + sizeof stream_id_) return cut_short();
  Reader in(header);
  key_.wrapped = in.raw(wrapped_key_bytes);
  stream_id_ = in.fixed64();
  if (!is_intact_wrapped_key(key_.wrapped)) return damaged("its data key fails its checksum");
  REJOIN_TRY_ASSIGN(key_.cipher, unwrap(key_.wrapped));
  return {};
}

Status BlockReader::begin(const Unwrap& unwrap) {
  auto first = read(magic.size());
  if (!first) return std::move(first).error();
  if (*first == magic) return {};
  if (*first == encrypted_magic) return begin_encrypted(unwrap);
  if (first->starts_with(magic_of_all) && first->size() == magic.size()) {
    return make_error(ErrorCode::unsupported_version,
                      "this backup has format " + first->substr(magic_of_all.size(), 1) +
                          ", but this release reads only formats 1 and 2; use a newer release",
                      name_);
  }
  if (!first->empty() && magic.starts_with(*first)) return cut_short();
  return make_error(ErrorCode::malformed, "this file is not a Rejoin backup", name_);
}

Result<Block> BlockReader::next() {
  block_at_ = at_;
  auto head = read(head_bytes);
  if (!head) return std::move(head).error();
  if (head->size() < head_bytes) return cut_short();
  Reader in(*head);
  const std::uint8_t kind = in.u8();
  const std::uint64_t size = in.fixed64();
  if (kind < static_cast<std::uint8_t>(BlockKind::head) ||
      kind > static_cast<std::uint8_t>(BlockKind::end) || size > contents_max) {
    return damaged("expected the start of a block");
  }
  auto rest = read(size + sizeof checksum_);
  if (!rest) return std::move(rest).error();
  if (rest->size() < size + sizeof checksum_) return cut_short();
  Block block{static_cast<BlockKind>(kind), rest->substr(0, size)};
  const std::uint64_t said = Reader(std::string_view(*rest).substr(size)).fixed64();
  checksum_ = hash_bytes(*head + block.contents, checksum_).low;
  if (said != checksum_) return damaged("checksum mismatch");
  if (!key_.cipher) return block;
  auto plain =
      key_.cipher->opened(block.contents, block_context(stream_id_, blocks_++, block.kind));
  if (!plain) return damaged("a block is not authentic");
  block.contents = *std::move(plain);
  return block;
}

Status BlockReader::expect_end() {
  block_at_ = at_;
  auto more = read(1);
  if (!more) return std::move(more).error();
  return more->empty() ? Status() : Status(damaged("trailing data after the end of the backup"));
}

Result<std::string> BlockReader::read(std::size_t size) {
  std::string bytes(size, '\0');
  std::size_t filled = 0;
  while (filled < size) {
    const ssize_t count = ::read(descriptor_, bytes.data() + filled, size - filled);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) {
      return make_error(ErrorCode::io, std::string("cannot be read: ") + std::strerror(errno),
                        name_);
    }
    if (count == 0) break;
    filled += static_cast<std::size_t>(count);
  }
  bytes.resize(filled);
  at_ += filled;
  return bytes;
}

Error BlockReader::damaged(const std::string& what) const {
  return make_error(ErrorCode::corrupt,
                    "this backup is damaged at byte " + std::to_string(block_at_) + ": " + what +
                        "; use another backup, or copy this one again",
                    name_);
}

Error BlockReader::cut_short() const {
  return make_error(ErrorCode::corrupt,
                    "this backup is truncated at byte " + std::to_string(at_) +
                        "; use another backup, or copy this one again",
                    name_);
}

}  // namespace rejoin::node::backup
