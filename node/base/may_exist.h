// An existence check that never mistakes a disk error for a missing file.
#pragma once

#include <filesystem>
#include <system_error>

namespace rejoin::node {

// Returns false only if the file is known to be missing. If the check fails, the caller goes on to
// open the file, which reports the error.
inline bool may_exist(const std::filesystem::path& path) {
  std::error_code failure;
  return std::filesystem::exists(path, failure) || failure;
}

}  // namespace rejoin::node
