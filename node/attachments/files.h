// The files that hold the attachments of one space.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/result.h"

namespace rejoin::node::attachments {

// A power loss may damage a file anywhere that was written since its last sync.
class Files {
 public:
  virtual ~Files() = default;

  virtual Result<std::vector<std::string>> list() = 0;
  // Returns fewer bytes at the end of the file; `not_found` if there is no file.
  virtual Result<std::string> read(const std::string& name, std::uint64_t offset,
                                   std::size_t bytes) = 0;
  virtual Status write(const std::string& name, std::uint64_t offset, std::string_view bytes) = 0;
  virtual Status sync(const std::string& name) = 0;
  // These are durable when they return. Removing a missing file is no error.
  virtual Status rename(const std::string& from, const std::string& to) = 0;
  virtual Status remove(const std::string& name) = 0;
};

}  // namespace rejoin::node::attachments
