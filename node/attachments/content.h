// How content is chunked and verified (docs/internals/formats.md, "Attachments").
//
// A record is a chunk followed by the link of the next record. A link is a hash of its record, and
// the reference's key is the first link. Records are stored and sent in the same form.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "attachments/files.h"
#include "attachments/hasher.h"
#include "attachments/reference.h"

namespace rejoin::node::attachments {

inline constexpr std::size_t chunk_bytes = 64U << 10;
inline constexpr std::size_t link_bytes = sizeof(Digest::bytes);
inline constexpr std::string_view partial_suffix = ".part";
inline constexpr std::string_view upload_prefix = "upload-";

inline std::string partial_name(const Reference& reference) {
  return file_name(reference) + std::string(partial_suffix);
}

std::uint32_t chunk_count(const Reference& reference);  // at least 1
std::size_t record_size(const Reference& reference, std::uint32_t index);
inline std::uint64_t record_offset(std::uint32_t index) {
  return std::uint64_t{index} * (chunk_bytes + link_bytes);
}

// Returns the next link, or nothing if the record does not match `link`.
std::optional<Digest> verify_record(const Reference& reference, std::uint32_t index,
                                    const Digest& link, std::string_view record);

// These read a complete attachment, and return `corrupt` if it is damaged there.
Result<std::string> read_record(Files& files, const Reference& reference, std::uint32_t index);
Result<std::string> read_range(Files& files, const Reference& reference, std::uint64_t offset,
                               std::size_t bytes);

// Whether an error of these reads shows that the copy is unusable.
inline bool is_damage(const Error& error) {
  return error.code == ErrorCode::corrupt || error.code == ErrorCode::not_found;
}

// Writes new content into a temporary file, which it removes if it still exists at the end.
class Upload {
 public:
  Upload(std::shared_ptr<Files> files, std::uint64_t number);
  ~Upload();
  Upload(const Upload&) = delete;
  Upload& operator=(const Upload&) = delete;

  const std::string& name() const { return name_; }
  std::uint64_t size() const { return size_; }
  Status write(std::string_view bytes);
  Result<Reference> finish();  // the file is then complete and synced

 private:
  Status write_chunk();
  Result<Reference> write_links();

  std::shared_ptr<Files> files_;
  std::string name_;
  Hasher whole_;
  std::uint64_t size_ = 0;
  std::string chunk_;
  std::vector<Digest> chunk_hashes_;
  Status state_;
};

}  // namespace rejoin::node::attachments
