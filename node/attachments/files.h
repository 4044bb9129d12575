// The files that hold the attachments of one space.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node::attachments {

// A power loss may damage a file anywhere that was written since its last sync.
class Files {
 public:
  // Returns each file once, in any order. It may miss those that are added or removed meanwhile.
  class Listing {
   public:
    virtual ~Listing() = default;
    virtual Result<std::string> next() = 0;  // empty at the end
  };

  virtual ~Files() = default;

  virtual std::unique_ptr<Listing> list() = 0;
  virtual Result<bool> exists(const std::string& name) = 0;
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
