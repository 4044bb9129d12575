// Attachments: large content that is stored outside the replicated state, and referenced from any
// value (docs/how-to/attachments.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/chain.h"
#include "rejoin/node/space.h"

namespace rejoin::node {

inline constexpr std::uint64_t attachment_bytes_max = std::uint64_t{64} << 30;

// Identifies content, and grants access to it within its space. The content is kept for as long as
// to_string() occurs in any string or bytes value of the space.
struct AttachmentReference {
  static constexpr std::string_view prefix = "rejoin-attachment:";

  Digest sha256;  // of the content
  std::uint64_t size = 0;
  Digest key;  // can be computed from the content, but not from its SHA-256

  std::string to_string() const;  // rejoin-attachment:SHA256:SIZE:KEY
  static Result<AttachmentReference> parse(std::string_view text);
  friend auto operator<=>(const AttachmentReference&, const AttachmentReference&) = default;
};

struct AttachmentStatus {
  bool is_complete = false;          // on this node
  std::uint64_t received = 0;        // bytes
  std::vector<std::string> holders;  // nodes that have it on disk; at most 16, and no mere caches
  bool is_erased = false;
  std::optional<Error> problem = {};  // why the last attempt to fetch it failed
  bool is_required = false;
};

// Streams content into a space. Destroying it before finish() leaves nothing behind. It may be used
// by one thread at a time.
class AttachmentWriter {
 public:
  AttachmentWriter(AttachmentWriter&&) noexcept;
  AttachmentWriter& operator=(AttachmentWriter&&) noexcept;
  ~AttachmentWriter();

  // After an error (`disk_full`, `io`, `limit_exceeded`), every call returns it.
  Status write(std::string_view bytes);
  std::uint64_t size() const;
  // Returns when the content is durable here. Write the reference into the space within
  // `forget_after`, or the content is garbage-collected.
  Result<AttachmentReference> finish();

 private:
  friend class Attachments;
  struct Impl;
  explicit AttachmentWriter(std::unique_ptr<Impl> impl);
  Impl& impl() const;
  std::unique_ptr<Impl> impl_;
};

// The attachments of one durable space. A cheap, thread-safe handle, like a Space. Do not call it
// from a transaction or a read.
class Attachments {
 public:
  explicit Attachments(const Space& space);

  Result<AttachmentWriter> create() const;
  Result<AttachmentReference> add(std::string_view content) const;

  Result<AttachmentStatus> status(const AttachmentReference& reference) const;
  // Also begins to fetch the content if it is missing. Call it again to follow the progress.
  Result<AttachmentStatus> fetch(const AttachmentReference& reference) const;
  // Returns up to `bytes` from `offset` on, after verifying them. Fetches the content first if it
  // is missing or damaged; `timeout` then names the nodes that have it.
  Result<std::string> read(const AttachmentReference& reference, std::uint64_t offset,
                           std::size_t bytes, std::chrono::milliseconds timeout) const;
  // Waits until `count` other nodes have the content on disk.
  Status wait_on_peers(const AttachmentReference& reference, std::size_t count,
                       std::chrono::milliseconds timeout) const;

  // While it is required, nodes that fetch on demand also fetch it by themselves, and keep it. Like
  // any attachment, it is deleted once no value refers to it.
  Status set_required(const AttachmentReference& reference, bool is_required) const;
  // On a hub: for each device that may read the space, whether it had the content at its last
  // report. `invalid_argument` unless the attachment is required: devices report no others.
  Result<std::map<std::string, bool>> devices(const AttachmentReference& reference) const;

 private:
  RuntimePointer runtime_;
  std::string space_;
};

}  // namespace rejoin::node
