// A durable list of spaces, for work that must find some spaces without visiting all of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Each space is a file in lists/NAME/ of the node's directory. Different threads may work on
// different spaces. Without a directory, the list is always empty.
class SpaceList {
 public:
  SpaceList(const std::string& directory, std::string_view name);

  // Also true if that cannot be determined.
  bool contains(const std::string& space) const;
  // The note is replaced. Both are durable on return.
  Status add(const std::string& space, std::string_view note = {}) const;
  // A power loss may undo these two.
  Status add_unsynced(const std::string& space) const;
  Status remove(const std::string& space) const;
  Result<std::string> note(const std::string& space) const;  // empty if it is not listed
  Result<std::vector<std::string>> spaces(std::size_t most = SIZE_MAX) const;  // in any order

 private:
  std::string path_of(std::string_view space) const;

  std::string directory_;
  std::string folder_;
};

}  // namespace rejoin::node
