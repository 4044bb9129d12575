// Where a node keeps its search indexes. They are derived data, and can be deleted at any stop.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

namespace rejoin::node {

inline std::string search_directory(const std::string& directory) {
  return std::filesystem::path(directory) / "rejoin.search";
}

// For a node that will not maintain them, and so could not erase their content.
inline void remove_search_files(const std::string& directory) {
  std::error_code ignored;
  if (!directory.empty()) std::filesystem::remove_all(search_directory(directory), ignored);
}

}  // namespace rejoin::node
