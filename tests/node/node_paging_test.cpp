// Declared paths, and what handles do when their space is closed or removed.
#include <gtest/gtest.h>

#include <future>

#include "host/paging.h"
#include "nodes.h"
#include "temp_directory.h"

namespace rejoin::node::node_paging_test {

Node open_node(const TempDirectory& directory) {
  return must(Node::open(quick_options("a", directory.path())));
}

TEST(NodePaging, declared_paths_are_loaded_before_the_callback) {
  const TempDirectory directory;
  const std::vector<Path> paths = {must(Path::parse("/register:k"))};
  {
    Node node = open_node(directory);
    Space space = must(node.open_space("s"));
    must(set(space, "k", Value(1)));
  }
  Node node = open_node(directory);
  Space space = must(node.space("s"));
  must(node.close_space("s"));
  ASSERT_TRUE(eventually([&] { return space.has_evicted(); }));

  const auto bytes_before = [&] {
    std::size_t bytes = 0;
    space.read([&](const Document& document) { bytes = resident_bytes(document); });
    return bytes;
  }();
  space.read(paths, [&](const Document& document) {
    EXPECT_GT(resident_bytes(document), bytes_before);
    EXPECT_EQ(document.root().reg("k").get(), Value(1));
  });
  must(space.transact(paths, {}, [](Transaction& t) { return t.root().reg("other").set(2); }));
  EXPECT_EQ(get(space, "other"), Value(2));
}

TEST(NodePaging, handles_waits_and_watches_outlive_a_deleted_space) {
  const TempDirectory directory;
  Node node = open_node(directory);
  Space space = must(node.open_space("s", {.history = true}));
  const Receipt receipt = must(set(space, "k", Value(1)));
  auto waiting = std::async(std::launch::async, [&] { return receipt.wait_on_peers(1, patience); });
  must(receipt.wait_durable(patience));
  Signal changed;
  const Subscription watch = space.watch(Path(), [&](const ChangeNotice&) { changed.raise(); });

  must(node.delete_space("s", patience));
  EXPECT_EQ(waiting.get().error().code, ErrorCode::not_found);
  EXPECT_TRUE(changed.wait_for(1));
  EXPECT_THROW(get(space, "k"), LoadError);
  EXPECT_EQ(set(space, "k", Value(2)).error().code, ErrorCode::not_found);
  EXPECT_EQ(space.export_json().error().code, ErrorCode::not_found);
  EXPECT_EQ(
      space.decrement_or_ask(must(Path::parse("/bounded_counter:n")), 1, patience).error().code,
      ErrorCode::not_found);
  EXPECT_FALSE(space.history(Path()));
  EXPECT_TRUE(space.erasures().empty());
  EXPECT_TRUE(space.token().clock().empty());
  EXPECT_EQ(space.status().cells, 0U);
  EXPECT_EQ(node.open_space("s").error().code, ErrorCode::not_found);
}

}  // namespace rejoin::node::node_paging_test
