// A patch turns the previous backup's dump into this backup's, in one pass over both. The patch of
// a full backup only inserts. It is cut into compressed frames, and those are packed into objects.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node::s3 {

enum class PatchOperation : std::uint8_t { insert, copy, skip };

class PatchWriter {
 public:
  using PutObject = std::function<Status(std::string& contents)>;
  // An object exceeds `object_bytes` by at most one frame.
  PatchWriter(std::size_t object_bytes, PutObject put);

  Status insert(std::string_view bytes);
  Status copy(std::uint64_t bytes) { return add_run(PatchOperation::copy, bytes); }
  Status skip(std::uint64_t bytes) { return add_run(PatchOperation::skip, bytes); }
  Status finish();

 private:
  Status add_run(PatchOperation operation, std::uint64_t bytes);
  Status end_run();
  Status end_frame();

  std::size_t object_bytes_;
  PutObject put_;
  PatchOperation run_ = PatchOperation::insert;
  std::uint64_t run_bytes_ = 0;
  std::string inserted_;  // the bytes of the run, if it inserts
  std::string frame_;
  std::string object_;
};

// Reads a dump through a stack of patches. Each keeps one object and one frame in memory.
class PatchReader {
 public:
  using GetObject = std::function<Result<std::string>(std::uint64_t number)>;
  // `base` is null for a full backup.
  PatchReader(std::uint64_t objects, GetObject get, std::unique_ptr<PatchReader> base);

  // Returns between 1 and `bytes_max` bytes, which are valid until the next call. `corrupt` at the
  // end of the dump.
  Result<std::string_view> read(std::uint64_t bytes_max);

 private:
  Status next_operation();
  Status next_frame();

  std::uint64_t objects_;
  GetObject get_;
  std::unique_ptr<PatchReader> base_;
  std::uint64_t next_object_ = 0;
  std::string object_;
  std::string_view unread_object_;
  std::string frame_;
  std::string_view unread_frame_;
  PatchOperation operation_ = PatchOperation::insert;
  std::uint64_t remaining_ = 0;  // of the operation
};

}  // namespace rejoin::node::s3
