#include "storage/sealed_batch.h"

#include <algorithm>
#include <array>

namespace rejoin::node::sqlite {
namespace {

constexpr std::size_t plain_chunk_bytes = 4096;
constexpr std::size_t sealed_chunk_bytes = plain_chunk_bytes + Cipher::overhead;

// An empty batch has one empty chunk.
std::size_t chunks_for(std::size_t bytes, std::size_t chunk_bytes) {
  return (std::max<std::size_t>(bytes, 1) - 1) / chunk_bytes + 1;
}

std::size_t sealed_size_of(std::size_t plain_bytes) {
  return plain_bytes + chunks_for(plain_bytes, plain_chunk_bytes) * Cipher::overhead;
}

}  // namespace

Cipher::Context SealedBatch::context_of(std::size_t chunk) const {
  return {Cipher::Purpose::commit, {static_cast<std::uint64_t>(commit_), chunk, plain_bytes_}};
}

void SealedBatch::seal(const Cipher& cipher, std::int64_t commit, std::string_view plain,
                       std::string& out) {
  constexpr std::size_t framing_bytes = 64;  // that the log adds afterwards
  out.reserve(out.size() + sealed_size_of(plain.size()) + framing_bytes);
  const SealedBatch batch(cipher, commit, plain.size());
  for (std::size_t i = 0; i < chunks_for(plain.size(), plain_chunk_bytes); ++i) {
    cipher.seal(plain.substr(i * plain_chunk_bytes, plain_chunk_bytes), batch.context_of(i), out);
  }
}

std::optional<std::string_view> SealedBatch::open_in_place(const Cipher& cipher,
                                                           std::int64_t commit,
                                                           std::span<char> sealed) {
  const std::size_t chunks = chunks_for(sealed.size(), sealed_chunk_bytes);
  if (sealed.size() < chunks * Cipher::overhead) return std::nullopt;
  const SealedBatch batch(cipher, commit, sealed.size() - chunks * Cipher::overhead);
  const std::string_view all(sealed.data(), sealed.size());
  std::array<char, plain_chunk_bytes> plain{};
  for (std::size_t i = 0; i < chunks; ++i) {
    const std::string_view chunk = all.substr(i * sealed_chunk_bytes, sealed_chunk_bytes);
    if (!cipher.open(chunk, batch.context_of(i), plain.data())) return std::nullopt;
    std::copy_n(plain.data(), chunk.size() - Cipher::overhead, &sealed[i * plain_chunk_bytes]);
  }
  return all.substr(0, batch.plain_bytes_);
}

SealedBatch::Range SealedBatch::chunks_of(Range plain) const {
  const std::size_t start = plain.offset / plain_chunk_bytes * sealed_chunk_bytes;
  const std::size_t end =
      std::min(chunks_for(plain.offset + plain.size, plain_chunk_bytes) * sealed_chunk_bytes,
               sealed_size_of(plain_bytes_));
  return {start, end - std::min(start, end)};
}

std::optional<std::string> SealedBatch::open(Range plain, std::string_view chunks) const {
  std::string out(chunks.size(), '\0');
  std::size_t size = 0;
  for (std::size_t i = plain.offset / plain_chunk_bytes; !chunks.empty(); ++i) {
    const std::string_view chunk = chunks.substr(0, sealed_chunk_bytes);
    if (!cipher_.open(chunk, context_of(i), &out[size])) return std::nullopt;
    size += chunk.size() - Cipher::overhead;
    chunks.remove_prefix(chunk.size());
  }
  const std::size_t skipped = plain.offset % plain_chunk_bytes;
  if (size < skipped + plain.size) return std::nullopt;
  return out.substr(skipped, plain.size);
}

}  // namespace rejoin::node::sqlite
