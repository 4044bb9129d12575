#include "attachments/content.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

namespace rejoin::node::attachments {
namespace {

Digest hash_of(std::initializer_list<std::string_view> parts) {
  Hasher hasher;
  for (const std::string_view part : parts) hasher.add(part);
  return hasher.finish();
}

// Without its prefix, the key of a small attachment would follow from its SHA-256.
Digest chunk_hash(std::string_view chunk) { return hash_of({"C", chunk}); }

Digest link_of(const Digest& chunk, const Digest& next) {
  return hash_of({"L", chunk.view(), next.view()});
}

Digest last_link(const Reference& reference) {
  return hash_of({"E", reference.sha256.view(), std::to_string(reference.size)});
}

Digest digest_from(std::string_view bytes) {
  Digest digest;
  std::ranges::copy(bytes.substr(0, link_bytes), digest.bytes.begin());
  return digest;
}

}  // namespace

std::uint32_t chunk_count(const Reference& reference) {
  return static_cast<std::uint32_t>((std::max<std::uint64_t>(reference.size, 1) - 1) / chunk_bytes +
                                    1);
}

std::size_t record_size(const Reference& reference, std::uint32_t index) {
  const std::uint64_t left = reference.size - std::uint64_t{index} * chunk_bytes;
  return std::min<std::uint64_t>(left, chunk_bytes) + link_bytes;
}

std::optional<Digest> verify_record(const Reference& reference, std::uint32_t index,
                                    const Digest& link, std::string_view record) {
  if (record.size() != record_size(reference, index)) return std::nullopt;
  const std::string_view chunk = record.substr(0, record.size() - link_bytes);
  const Digest next = digest_from(record.substr(chunk.size()));
  const bool ends_well = index + 1 < chunk_count(reference) || next == last_link(reference);
  if (!ends_well || link_of(chunk_hash(chunk), next) != link) return std::nullopt;
  return next;
}

Result<std::string> read_record(Files& files, const Reference& reference, std::uint32_t index) {
  const std::size_t before = index == 0 ? 0 : link_bytes;  // the end of the previous record
  Result<std::string> bytes = files.read(file_name(reference), record_offset(index) - before,
                                         before + record_size(reference, index));
  if (!bytes) return bytes;
  const Digest link = index == 0 ? reference.key : digest_from(*bytes);
  bytes->erase(0, before);
  if (verify_record(reference, index, link, *bytes)) return bytes;
  return make_error(ErrorCode::corrupt,
                    "chunk " + std::to_string(index) + " of the stored copy is damaged",
                    describe(reference));
}

Result<std::string> read_range(Files& files, const Reference& reference, std::uint64_t offset,
                               std::size_t bytes) {
  const std::uint64_t end = offset + std::min<std::uint64_t>(bytes, reference.size - offset);
  std::string content;
  content.reserve(end - offset);
  while (offset < end) {
    const auto index = static_cast<std::uint32_t>(offset / chunk_bytes);
    const Result<std::string> record = read_record(files, reference, index);
    if (!record) return record.error();
    const std::size_t skipped = offset % chunk_bytes;
    const std::size_t taken = std::min<std::uint64_t>(chunk_bytes - skipped, end - offset);
    content.append(*record, skipped, taken);
    offset += taken;
  }
  return content;
}

Upload::Upload(std::shared_ptr<Files> files, std::uint64_t number)
    : files_(std::move(files)), name_(std::string(upload_prefix) + std::to_string(number)) {}

Upload::~Upload() { (void)files_->remove(name_); }

Status Upload::write(std::string_view bytes) {
  if (state_ && bytes.size() > attachment_bytes_max - size_) {
    state_ = make_error(ErrorCode::limit_exceeded, "an attachment may have at most 64 GiB");
  }
  while (state_ && !bytes.empty()) {
    if (chunk_.size() == chunk_bytes) state_ = write_chunk();
    const std::string_view part = bytes.substr(0, chunk_bytes - chunk_.size());
    chunk_ += part;
    size_ += part.size();
    bytes.remove_prefix(part.size());
  }
  return state_;
}

// The link depends on the chunks that follow, so it stays blank for now.
Status Upload::write_chunk() {
  const auto index = static_cast<std::uint32_t>(chunk_hashes_.size());
  whole_.add(chunk_);
  chunk_hashes_.push_back(chunk_hash(chunk_));
  Status written = files_->write(name_, record_offset(index), chunk_.append(link_bytes, '\0'));
  chunk_.clear();
  return written;
}

Result<Reference> Upload::finish() {
  if (state_) state_ = write_chunk();
  if (!state_) return state_.error();
  Result<Reference> reference = write_links();
  state_ = reference ? make_error(ErrorCode::invalid_argument, "the upload is already finished")
                     : reference.error();
  return reference;
}

Result<Reference> Upload::write_links() {
  Reference reference{whole_.finish(), size_, {}};
  reference.key = last_link(reference);
  for (std::uint32_t index = chunk_count(reference); index-- > 0;) {
    const std::uint64_t offset = record_offset(index) + record_size(reference, index) - link_bytes;
    if (Status written = files_->write(name_, offset, reference.key.view()); !written) {
      return written.error();
    }
    reference.key = link_of(chunk_hashes_[index], reference.key);
  }
  if (Status synced = files_->sync(name_); !synced) return synced.error();
  return reference;
}

}  // namespace rejoin::node::attachments
