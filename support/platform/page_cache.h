// Reads from the kernel's page cache without waiting for the disk.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "platform/unix_socket.h"

namespace rejoin::platform {

Descriptor open_to_read(const std::string& path);  // negative after a failure
// Nothing if a part is not cached, or after any failure. If the file system cannot tell what is
// cached, it reads as usual.
std::optional<std::string> read_if_cached(const Descriptor& file, std::size_t offset,
                                          std::size_t size);

}  // namespace rejoin::platform
