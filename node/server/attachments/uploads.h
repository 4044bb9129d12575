// The uploads that clients are sending in parts.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "rejoin/node/attachments.h"

namespace rejoin::node {

// Thread-safe. Any part can be repeated, so a client need not know whether it has arrived.
class Uploads {
 public:
  struct Part {
    std::string caller;
    std::string id;
    std::uint64_t offset = 0;
    std::string bytes;
    bool is_last = false;
  };

  // Returns the reference after the last part. A failure to store the part ends the upload.
  Result<std::optional<AttachmentReference>> add(const Space& space, const Part& part);
  // Ends the uploads that have been idle for so long. Returns when the next one can be.
  std::chrono::steady_clock::time_point abandon_idle(
      std::chrono::steady_clock::duration idle_for = std::chrono::minutes(10));

 private:
  struct Upload {
    std::mutex mutex;
    std::optional<AttachmentWriter> writer;
    std::chrono::steady_clock::time_point used_at;  // under Uploads::mutex_
  };
  using Key = std::tuple<std::string, std::string, std::string>;  // caller, space, id
  struct Finished {
    AttachmentReference reference;
    std::chrono::steady_clock::time_point at;
  };

  Result<std::shared_ptr<Upload>> find_or_begin(const Key& key, bool may_begin);
  std::optional<AttachmentReference> finished(const Key& key);
  void end(const Key& key, const std::optional<AttachmentReference>& reference);

  std::mutex mutex_;
  std::map<Key, std::shared_ptr<Upload>> open_;
  std::map<Key, Finished> finished_;  // those of several parts, whose last may be repeated
};

}  // namespace rejoin::node
