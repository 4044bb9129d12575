// Joining by one address and a key, leaving by one command, and who is kept out.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/core.h"
#include "nodes.h"
#include "rejoin/node/key_file.h"
#include "storage/sqlite_storage.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace node_joining_test {

using testing::HasSubstr;

class NodeJoining : public testing::Test {
 protected:
  NodeOptions options_of(const std::string& name, const Node* seed = nullptr) {
    NodeOptions options = quick_options(name);
    options.key_file = directory.file("cluster.key");
    options.spaces = {{.name = "s", .durable = false}};
    if (seed != nullptr) options.peers[seed->name()] = seed->listen_endpoint();
    return options;
  }
  static bool knows(const Node& node, std::size_t members) {
    return eventually([&] { return node.all_members().size() == members; });
  }
  static bool is_told(const Node& node, const std::string& trouble) {
    return eventually([&] {
      const std::vector<PeerStatus> peers = node.status().at(0).peers;
      return !peers.empty() && peers[0].trouble.find(trouble) != std::string::npos;
    });
  }

  TempDirectory directory;
  const std::string cluster_key = must(make_key_file(directory.file("cluster.key"))).public_key;
  const std::string other_key = must(make_key_file(directory.file("other.key"))).public_key;
};

TEST_F(NodeJoining, takes_one_address_and_a_key_and_leaving_one_command) {
  const Node a = must(Node::open(options_of("a")));
  const Node b = must(Node::open(options_of("b", &a)));
  Node c = must(Node::open(options_of("c", &b)));
  ASSERT_TRUE(knows(a, 3) && knows(c, 3));
  EXPECT_FALSE(a.all_members()[2].is_watched);
  EXPECT_EQ(a.status().size(), 1u) << "the members' space is not the application's";
  must(c.remove_member("c"));
  EXPECT_TRUE(knows(a, 2));
}

TEST_F(NodeJoining, one_with_the_key_of_another_cluster_is_told_and_stays_out) {
  const Node a = must(Node::open(options_of("a")));
  NodeOptions options = options_of("b", &a);
  options.key_file = directory.file("other.key");
  const Node b = must(Node::open(options));
  EXPECT_TRUE(is_told(b, "does not have the public key"));
  EXPECT_TRUE(knows(a, 1) && knows(b, 1));
}

TEST_F(NodeJoining, one_whose_seed_is_not_there_says_so_and_joins_it_when_it_is_new) {
  NodeOptions seed = options_of("a");
  seed.overlay.emplace();
  seed.listen = must(Node::open(seed)).listen_endpoint();
  NodeOptions options = options_of("b");
  options.overlay.emplace();
  options.peers["a"] = seed.listen;
  const Node b = must(Node::open(options));
  EXPECT_TRUE(is_told(b, "no response from " + seed.listen));
  const Node a = must(Node::open(seed));
  EXPECT_TRUE(knows(a, 2) && knows(b, 2));
}

TEST_F(NodeJoining, a_store_that_knows_no_members_takes_its_peers_for_them) {
  NodeOptions options = quick_options("a", directory.file("a"));
  options.peers["away"] = must(Node::open(quick_options("away"))).listen_endpoint();
  {
    CoreOptions earlier;
    earlier.name = "a";
    const auto store = must(SqliteStorage::open({.directory = options.directory}));
    const auto cache = std::make_shared<CellCache>();
    must(store->load_paged(cache));
    Core core(earlier, {});
    core.use_store({store->cell_store(), cache});
    must(core.open_space("s", {}, {}));
    must(core.transact("s", "", "", [](Transaction& t) { return t.root().reg("k").set(1); }, {}));
    must(store->write(*core.take_batch()));
  }
  EXPECT_EQ(must(Node::open(options)).all_members().size(), 2u);
  options.directory = directory.file("new");
  EXPECT_TRUE(knows(must(Node::open(options)), 1));
}

TEST_F(NodeJoining, two_keys_of_a_cluster_count_while_it_is_changed) {
  const auto with_both = [&](NodeOptions options) {
    options.keys["*"] = cluster_key;
    options.further_keys["*"] = {other_key};
    return options;
  };
  NodeOptions changed = with_both(options_of("a"));
  changed.key_file = directory.file("other.key");
  const Node a = must(Node::open(changed));
  const Node b = must(Node::open(with_both(options_of("b", &a))));
  EXPECT_TRUE(knows(b, 2));
}

TEST_F(NodeJoining, the_key_of_all_does_not_serve_a_name_that_has_its_own) {
  NodeOptions options = options_of("a");
  options.keys = {{"*", cluster_key}, {"b", other_key}};
  const Node a = must(Node::open(options));
  const Node b = must(Node::open(options_of("b", &a)));
  EXPECT_TRUE(eventually([&] { return a.traffic().messages_refused > 0; }));
  EXPECT_TRUE(knows(a, 1));
}

TEST_F(NodeJoining, one_with_the_key_of_another_node_does_not_start) {
  NodeOptions options = options_of("c");
  options.keys = {{"b", cluster_key}};
  const auto opened = Node::open(options);
  ASSERT_FALSE(opened);
  EXPECT_THAT(opened.error().message, HasSubstr("this key belongs to b"));
}

TEST_F(NodeJoining, one_with_the_name_of_another_node_is_told) {
  const Node b = must(Node::open(options_of("b")));
  const Node a = must(Node::open(options_of("a", &b)));
  ASSERT_TRUE(knows(a, 2));
  const Node twin = must(Node::open(options_of("b", &a)));
  EXPECT_TRUE(is_told(twin, "another process is running under this node's name"));
  EXPECT_TRUE(knows(twin, 2));  // and it is served meanwhile
}

}  // namespace node_joining_test
}  // namespace rejoin::node
