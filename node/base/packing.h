// Compression for the store, the history and backups: Zstandard frames that record their size.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

std::string packed(std::string_view plain);
// `corrupt` when it is no such frame, is broken, or would become larger than `bytes_max`.
Result<std::string> unpacked(std::string_view frame, std::size_t bytes_max);

}  // namespace rejoin::node
