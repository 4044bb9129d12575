// The name and size of a file that a backup copies.
#pragma once

#include <cstdint>
#include <string>

namespace rejoin::node {

// One of a store's files, as it is at some moment.
struct StoreFile {
  std::string name;  // in the store's directory
  std::uint64_t bytes = 0;
};

}  // namespace rejoin::node
