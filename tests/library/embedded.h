// What the tests of the application API share.
#pragma once

#include <gmock/gmock.h>

#include "../node/nodes.h"
#include "../node/temp_directory.h"
#include "rejoin/rejoin.h"

namespace rejoin::node {

inline Status add_one(Transaction& transaction) { return transaction.root().counter("n").add(1); }

inline std::int64_t count_of(const Space& space) {
  return space.read([](const Snapshot& snapshot) { return snapshot.root().counter("n").value(); });
}

inline NodeOptions stored_options(const std::string& directory, const std::string& name = "a") {
  NodeOptions options = quick_options(name, directory + "/" + name);
  options.spaces = {{.name = "main"}, {.name = "other"}};
  return options;
}

// Death tests start the program again, because a node has threads.
class Embedded : public testing::Test {
 protected:
  Embedded() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
  Node open(const std::string& name = "a") const {
    return Node::open(stored_options(directory.path(), name)).value();
  }

  TempDirectory directory;
};

// A node without files, for a process that aborts and so removes none.
inline Node open_in_memory(const std::string& name = "a") {
  NodeOptions options = quick_options(name);
  options.spaces = {{.name = "main", .durable = false}, {.name = "other", .durable = false}};
  return Node::open(options).value();
}

}  // namespace rejoin::node
