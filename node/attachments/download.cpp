#include "attachments/download.h"

#include <algorithm>

namespace rejoin::node::attachments {
namespace {

constexpr int records_per_resume = 64;
constexpr std::uint32_t records_per_sync = 256;  // keeps the last sync short

}  // namespace

bool Download::resume() {
  for (int i = 0; i < records_per_resume; ++i) {
    if (is_complete() || !verify_stored()) return false;
  }
  return true;
}

Error Download::mismatch() const {
  return make_error(ErrorCode::corrupt, "chunk " + std::to_string(next_) + " has a wrong hash");
}

Status Download::verify_stored() {
  const Result<std::string> record =
      files_.read(partial_name(reference_), record_offset(next_), record_size(reference_, next_));
  if (!record) return record.error();
  const std::optional<Digest> link = verify_record(reference_, next_, link_, *record);
  if (!link) return mismatch();
  link_ = *link;
  ++next_;
  return {};
}

std::uint64_t Download::received() const {
  return std::min(reference_.size, std::uint64_t{next_} * chunk_bytes);
}

std::uint32_t Download::missing_between(std::uint32_t from, std::uint32_t to) const {
  std::uint32_t mask = 0;
  for (std::uint32_t index = std::max(from, next_); index < to; ++index) {
    if (!early_.contains(index)) mask |= 1U << (index - next_);
  }
  return mask;
}

std::uint32_t Download::request_all() {
  requested_ = std::min(next_ + window, chunk_count(reference_));
  repeated_ = arrived_ = next_;
  return missing_between(next_, requested_);
}

// A peer sends chunks in order, so a gap is a loss.
std::uint32_t Download::request_more() {
  std::uint32_t mask = missing_between(repeated_, arrived_);
  repeated_ = arrived_;
  if (requested_ <= next_ + window / 2) {
    const std::uint32_t end = std::min(next_ + window, chunk_count(reference_));
    mask |= missing_between(requested_, end);
    requested_ = end;
  }
  return mask;
}

Status Download::take(std::uint32_t index, std::string_view record) {
  const std::optional<Digest> link =
      index == next_ ? verify_record(reference_, index, link_, record) : std::nullopt;
  if (index == next_ ? !link : record.size() != record_size(reference_, index)) return mismatch();
  const std::string name = partial_name(reference_);
  if (Status written = files_.write(name, record_offset(index), record); !written) return written;
  arrived_ = std::max(arrived_, index + 1);
  if (link) {
    link_ = *link;
    ++next_;
  } else {
    early_.insert(index);
  }
  while (early_.erase(next_) > 0) {
    if (Status verified = verify_stored(); !verified) {
      early_.clear();
      return verified;
    }
  }
  return (index + 1) % records_per_sync == 0 ? files_.sync(name) : Status();
}

}  // namespace rejoin::node::attachments
