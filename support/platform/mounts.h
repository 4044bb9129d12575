// Mount points.
#pragma once

#include <string>

namespace rejoin::platform {

// Whether a file system, or a part of one, is mounted at the path. It does not follow a symbolic
// link, and returns false if the path cannot be examined.
bool is_mount_point(const std::string& path);

}  // namespace rejoin::platform
