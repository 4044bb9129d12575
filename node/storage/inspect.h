// Looking into a store that no node has open.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "store/storage.h"

namespace rejoin::node {

// One space of a store, and what it takes there.
struct InspectedSpace {
  StoredSpace space;
  std::uint64_t stored_cells = 0;       // rows; as of the last checkpoint
  std::uint64_t stored_cell_bytes = 0;  // keys and contents
  std::uint64_t header_bytes = 0;
  std::uint64_t log_events = 0;  // records since the last checkpoint
  std::uint64_t log_deltas = 0;
  std::uint64_t log_bytes = 0;
};

struct Inspection {
  std::string directory;
  std::int64_t format = 0;
  std::int64_t commits = 0;  // since the store was made
  bool certain = true;       // every acknowledged commit is known to be there
  std::uint64_t database_bytes = 0;
  std::uint64_t free_bytes = 0;         // of these: pages that hold nothing
  std::uint64_t write_ahead_bytes = 0;  // of the commits since the database was written
  std::vector<InspectedSpace> spaces;   // the application's
  std::string doubt;  // where it is not `certain`: why, and what may be missing
  std::vector<InspectedSpace> system_spaces = {};  // the node's own: the list of members
  std::shared_ptr<void> open_store = {};           // from which paged documents load
};

// Reads the whole store, verifies everything in it as a starting node would, and leaves every file
// as it is. `not_found`: there is no store. `busy`: a process has it open. `corrupt` names file and
// row; `unsupported_version` both versions. O(store).
Result<Inspection> inspect(const std::string& directory);
// The same in bounded memory. The documents of a large store are paged (host/paging.h), and
// it stays locked as long as the result exists.
Result<Inspection> inspect_paged(const std::string& directory);
// The same for any number of spaces. It passes the application's spaces to `visit` one at a time,
// and leaves `spaces` empty. `store` has all of its other fields by then.
using InspectedSpaceVisitor = std::function<Status(const Inspection& store, InspectedSpace& space)>;
Result<Inspection> inspect_each(const std::string& directory, const InspectedSpaceVisitor& visit);

}  // namespace rejoin::node
