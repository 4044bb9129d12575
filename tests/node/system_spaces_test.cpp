// inspect() and audit() report the node's own spaces apart from the application's.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "nodes.h"
#include "rejoin/node/space_names.h"
#include "storage/inspect.h"
#include "temp_directory.h"

namespace rejoin::node::system_spaces_test {

TEST(SystemSpaces, are_reported_separately) {
  const TempDirectory directory;
  {
    NodeOptions options = quick_options("a", directory.path());
    options.spaces = {{.name = "s", .history = true}, {.name = members_space, .history = true}};
    Node a = must(Node::open(options));
    Node b = must(Node::open(quick_options("b")));
    connect_all({&a, &b});
    ASSERT_TRUE(eventually([&] { return a.all_members().size() == 2; }));
    Space space = must(a.open_space("s"));
    must(must(set(space, "x", 1)).wait_durable(patience));
  }
  const Inspection store = must(inspect(directory.path()));
  ASSERT_EQ(store.spaces.size(), 1u);
  EXPECT_EQ(store.spaces[0].space.name, "s");
  ASSERT_EQ(store.system_spaces.size(), 1u);
  EXPECT_EQ(store.system_spaces[0].space.name, members_space);

  const auto named = [](const char* name) {
    return testing::ElementsAre(testing::Field(&AuditedSpace::name, name));
  };
  EXPECT_THAT(must(audit(directory.path())), named("s"));
  const Audit all = must(audit_store(directory.path()));
  EXPECT_THAT(all.spaces, named("s"));
  ASSERT_THAT(all.system_spaces, named(members_space));
  EXPECT_EQ(all.system_spaces[0].broken, "");
}

}  // namespace rejoin::node::system_spaces_test
