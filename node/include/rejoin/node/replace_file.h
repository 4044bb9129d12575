// Files that are replaced whole: whoever reads one finds what was there before or what came in its
// place, after a power loss and on a full disk, too.
#pragma once

#include <string>
#include <string_view>

#include "rejoin/crdt/result.h"

namespace rejoin::node {

enum class Readers {
  as_before,  // those of the file that is replaced; of a new one, whoever the umask lets
  owner,      // nobody else
};

// Writes `contents` beside `path`, checks and syncs them, and puts them in its place, durably.
// `disk_full` or `io`: `path` has its old contents or, if only the directory could not be synced,
// the new ones, which a power loss may undo. A link is followed. What is no regular file, such as a
// pipe or /dev/stdout, is written to as it is. Thread-safe.
Status replace_file(const std::string& path, std::string_view contents,
                    Readers readers = Readers::as_before);

// The second half of it: puts a file that is written and synced in the place of another one of the
// same folder.
Status move_into_place(const std::string& written, const std::string& path);

// Makes the names in a directory survive a power loss. Returns `io` or `disk_full` on failure. It
// is no error if the file system cannot sync directories, or if the user may not read this one.
Status sync_directory(const std::string& directory);

}  // namespace rejoin::node
