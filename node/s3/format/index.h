// The backup index: a local file with the fingerprints of the last backup's dump, in order. It lets
// a node find its changes without downloading anything. Without it, the next backup is a full one.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "backup/blocks.h"
#include "platform/unix_socket.h"
#include "s3/format/manifest.h"

namespace rejoin::node::s3 {

struct IndexHead {
  BackupId id;
  std::string fingerprint_key;
};

// Describes a range of the dump. Entries are sorted by (key, part).
struct IndexEntry {
  std::string key;  // of the range's first row
  std::uint64_t part = 0;
  std::uint64_t bytes = 0;
  std::uint64_t fingerprint = 0;
};

class IndexWriter {
 public:
  static Result<std::unique_ptr<IndexWriter>> create(const std::string& path,
                                                     const IndexHead& head);
  Status add(const IndexEntry& entry);
  Status finish();  // the file is then durable

 private:
  IndexWriter(std::string path, Descriptor file);
  Status write(std::string_view bytes) const;
  Status end_block();

  std::string path_;
  Descriptor file_;
  std::function<Status(std::string_view)> out_;
  backup::BlockWriter blocks_{out_};
  std::string entries_;
  std::string last_key_;
};

class IndexReader {
 public:
  // Null if the file is missing, or its head is damaged.
  static std::unique_ptr<IndexReader> open(const std::string& path);
  // Reads the whole file, and returns the size of the dump that it describes.
  static std::optional<std::uint64_t> verify(const std::string& path);

  const IndexHead& head() const { return head_; }
  // Returns the next entry, which is valid until the next call, or null at the end.
  Result<const IndexEntry*> next();

 private:
  IndexReader(const std::string& path, Descriptor file);

  Descriptor file_;
  backup::BlockReader blocks_;
  IndexHead head_;
  std::string entries_;
  std::string_view unread_;
  IndexEntry entry_;
};

}  // namespace rejoin::node::s3
