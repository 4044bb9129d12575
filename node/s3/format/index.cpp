#include "s3/format/index.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "backup/restore.h"
#include "base/packing.h"
#include "rejoin/crdt/codec.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::size_t index_block_bytes = 128U << 10;
constexpr std::uint8_t index_format = 1;

Result<backup::StoreKey> key_of_index(const std::string& path) {
  return backup::store_key_of(std::filesystem::path(path).parent_path());
}

}  // namespace

using backup::BlockKind;

Result<std::unique_ptr<IndexWriter>> IndexWriter::create(const std::string& path,
                                                         const IndexHead& head) {
  REJOIN_TRY_ASSIGN(const backup::StoreKey key, key_of_index(path));
  Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (file.get() < 0) return backup::not_written(path, errno);
  std::unique_ptr<IndexWriter> writer(new IndexWriter(path, std::move(file)));
  std::string encoded;
  Writer out(encoded);
  out.u8(index_format);
  out.bytes(head.id.to_string());
  out.bytes(head.fingerprint_key);
  Status status = writer->blocks_.begin(key);
  if (status) status = writer->blocks_.write(BlockKind::head, encoded);
  if (!status) return std::move(status).error();
  return writer;
}

IndexWriter::IndexWriter(std::string path, Descriptor file)
    : path_(std::move(path)),
      file_(std::move(file)),
      out_(std::bind_front(&IndexWriter::write, this)) {}

Status IndexWriter::write(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t count = ::write(file_.get(), bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return backup::not_written(path_, errno);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return {};
}

Status IndexWriter::add(const IndexEntry& entry) {
  const auto shared =
      static_cast<std::size_t>(std::ranges::mismatch(entry.key, last_key_).in1 - entry.key.begin());
  Writer out(entries_);
  out.varint(shared);
  out.bytes(std::string_view(entry.key).substr(shared));
  out.varint(entry.part);
  out.varint(entry.bytes);
  out.fixed64(entry.fingerprint);
  last_key_ = entry.key;
  return entries_.size() < index_block_bytes ? Status() : end_block();
}

Status IndexWriter::end_block() {
  return blocks_.write(BlockKind::piece, packed(std::exchange(entries_, {})));
}

Status IndexWriter::finish() {
  Status status = entries_.empty() ? Status() : end_block();
  if (status) status = blocks_.write(BlockKind::end, "");
  if (status && ::fsync(file_.get()) != 0) return backup::not_written(path_, errno);
  return status;
}

IndexReader::IndexReader(const std::string& path, Descriptor file)
    : file_(std::move(file)), blocks_(file_.get(), path) {}

std::unique_ptr<IndexReader> IndexReader::open(const std::string& path) {
  Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return nullptr;
  std::unique_ptr<IndexReader> reader(new IndexReader(path, std::move(file)));
  const auto key = key_of_index(path);
  if (!key || !reader->blocks_.begin([&](std::string_view) { return key->cipher; }) ||
      reader->blocks_.key().cipher != key->cipher) {
    return nullptr;
  }
  const auto block = reader->blocks_.next();
  if (!block || block->kind != BlockKind::head) return nullptr;
  Reader in(block->contents);
  if (in.u8() != index_format) return nullptr;
  const auto id = BackupId::parse(in.bytes(in.remaining()));
  if (!id) return nullptr;
  reader->head_ = {*id, std::string(in.bytes(in.remaining()))};
  return reader;
}

std::optional<std::uint64_t> IndexReader::verify(const std::string& path) {
  const auto reader = open(path);
  for (std::uint64_t bytes = 0; reader;) {
    const auto entry = reader->next();
    if (!entry) break;
    if (*entry == nullptr) return bytes;
    bytes += (*entry)->bytes;
  }
  return std::nullopt;
}

Result<const IndexEntry*> IndexReader::next() {
  if (unread_.empty()) {
    const auto block = blocks_.next();
    if (!block) return block.error();
    if (block->kind == BlockKind::end) return nullptr;
    auto entries = unpacked(block->contents, backup::piece_bytes_max);
    if (!entries) return blocks_.damaged(entries.error().message);
    entries_ = *std::move(entries);
    unread_ = entries_;
  }
  Reader in(unread_);
  entry_.key.resize(in.varint_at_most(entry_.key.size()));
  entry_.key += in.bytes(in.remaining());
  entry_.part = in.varint();
  entry_.bytes = in.varint();
  entry_.fingerprint = in.fixed64();
  if (!in.ok()) return blocks_.damaged("an index entry cannot be parsed");
  unread_.remove_prefix(in.position());
  return &entry_;
}

}  // namespace rejoin::node::s3
