// Compression of what archives and backups keep: Zstandard frames that say how large they become.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node::history {

std::string packed(std::string_view plain);
// `corrupt` when it is no such frame, is broken, or would become larger than `bytes_max`.
Result<std::string> unpacked(std::string_view frame, std::size_t bytes_max);

}  // namespace rejoin::node::history
