// Where each adapter stores its threads, and the function that reads one.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/space_names.h"
#include "server/threads/thread.h"

namespace rejoin::node::threads {

// Returns nothing if no thread of the adapter is at the path, or if it has no such branch. An empty
// `branch` selects the one that the adapter would load. The result refers to `source`. Throws
// OutsideRule.
using ReadThread = std::optional<Thread>(Source& source, const Path& path,
                                         const std::string& branch);

ReadThread read_python_langgraph, read_typescript_langgraph;
ReadThread read_python_openai, read_typescript_openai;
ReadThread read_adk;
ReadThread read_claude;

struct Adapter {
  std::string_view name;
  std::vector<std::string_view> pattern;  // the names in a thread's path; "*" is any name
  Type type;                              // of the last step; the others are maps
  ReadThread* read;

  bool matches(const Path& path) const;  // whatever the type of its last step
};

// Sorted by path.
const std::vector<Adapter>& adapters();

}  // namespace rejoin::node::threads
