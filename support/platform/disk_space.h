// The free space of a file system.
#pragma once

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>

namespace rejoin::platform {

struct DiskSpace {
  std::uint64_t available = 0;
  std::uint64_t capacity = 0;

  // What bulk data leaves free for ordinary writes.
  std::uint64_t reserve() const { return std::min(std::uint64_t{256} << 20, capacity / 20); }
};

// Unset if the file system does not tell.
inline std::optional<DiskSpace> disk_space(const std::string& path) {
  std::error_code failed;
  const std::filesystem::space_info space = std::filesystem::space(path, failed);
  if (failed || space.capacity == 0) return std::nullopt;
  return DiskSpace{space.available, space.capacity};
}

}  // namespace rejoin::platform
