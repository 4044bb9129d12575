// The files of the history, which are quarantined together with a damaged store.
#pragma once

#include <cstdint>
#include <string>

#include "rejoin/crdt/result.h"

namespace rejoin::node::history {

inline std::string archive_path(const std::string& directory) { return directory + "/history.db"; }
// The write-ahead log of a copy is moved here if it does not match its database.
inline std::string unused_log_path(const std::string& directory) {
  return archive_path(directory) + "-wal.unused";
}
// Moves the history alone into "history.db.corrupt-<unix seconds>", as set_aside() does a store.
Result<std::string> set_aside_archive(const std::string& directory, std::uint64_t unix_seconds);

}  // namespace rejoin::node::history
