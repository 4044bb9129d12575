#include "s3/format/differ.h"

#include <sodium.h>
#include <xxhash.h>

#include <array>
#include <tuple>
#include <utility>

#include "rejoin/crdt/codec.h"

namespace rejoin::node::s3 {
namespace {

// The mean size of a group. Smaller groups make patches smaller, and the index larger.
constexpr std::size_t group_bytes = 512;
// Longer rows are compared in parts, so appending to one uploads only its first and last part.
constexpr std::size_t part_bytes = 16U << 10;
constexpr std::size_t indexed_key_bytes_max = 1024;

static_assert(Differ::fingerprint_key_bytes == crypto_shorthash_KEYBYTES);

}  // namespace

Differ::Differ(std::string fingerprint_key, IndexReader* previous, IndexWriter& next,
               PatchWriter& patch)
    : fingerprint_key_(std::move(fingerprint_key)),
      previous_(previous),
      next_(next),
      patch_(patch) {
  fingerprint_key_.resize(fingerprint_key_bytes);
}

Status Differ::add_row(std::string_view key, std::string_view row) {
  if (XXH3_64bits(key.data(), key.size()) % group_bytes < row.size() ||
      group_.size() >= part_bytes) {
    if (auto ended = end_group(); !ended) return ended;
  }
  if (group_.empty()) {
    entry_.key = key.substr(0, indexed_key_bytes_max);
    entry_.part = 0;
  }
  if (row.size() < group_bytes) {
    group_ += row;
    return {};
  }
  for (std::size_t at = 0; at < row.size(); at += part_bytes, ++entry_.part) {
    if (auto added = add_range(row.substr(at, part_bytes)); !added) return added;
  }
  return {};
}

Status Differ::add_immutable(std::string_view key, std::uint64_t bytes, std::uint64_t version,
                             const Produce& produce) {
  if (auto ended = end_group(); !ended) return ended;
  entry_ = {std::string(key), 0, bytes, version};
  const auto is_reused = reuse();
  if (!is_reused || *is_reused) return is_reused;
  return produce([this](std::string_view piece) { return patch_.insert(piece); });
}

Status Differ::finish() {
  Status status = end_group();
  if (status) status = patch_.finish();
  return status ? next_.finish() : status;
}

Status Differ::end_group() {
  if (group_.empty()) return {};
  Status added = add_range(group_);
  group_.clear();
  return added;
}

// The fingerprint is keyed, so that no writer can construct a change that goes unnoticed.
Status Differ::add_range(std::string_view bytes) {
  std::array<unsigned char, crypto_shorthash_BYTES> hash{};
  crypto_shorthash(hash.data(), reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                   reinterpret_cast<const unsigned char*>(fingerprint_key_.data()));
  entry_.fingerprint = Reader({reinterpret_cast<const char*>(hash.data()), hash.size()}).fixed64();
  entry_.bytes = bytes.size();
  const auto is_reused = reuse();
  if (!is_reused || *is_reused) return is_reused;
  return patch_.insert(bytes);
}

Result<bool> Differ::reuse() {
  Status status = next_.add(entry_);
  if (status && old_ == nullptr) status = advance();
  while (status && old_ != nullptr &&
         std::tie(old_->key, old_->part) < std::tie(entry_.key, entry_.part)) {
    status = patch_.skip(old_->bytes);
    if (status) status = advance();
  }
  const bool is_same = status && old_ != nullptr && old_->key == entry_.key &&
                       old_->bytes == entry_.bytes && old_->fingerprint == entry_.fingerprint;
  if (is_same) {
    status = patch_.copy(entry_.bytes);
    old_ = nullptr;
  }
  if (!status) return std::move(status).error();
  return is_same;
}

Status Differ::advance() {
  if (previous_ == nullptr) return {};
  const auto entry = previous_->next();
  if (!entry) return entry.error();
  old_ = *entry;
  if (old_ == nullptr) previous_ = nullptr;
  return {};
}

}  // namespace rejoin::node::s3
