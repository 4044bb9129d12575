// Real nodes whose configuration changes while they run, and whom they miss.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>

#include "nodes.h"
#include "rejoin/node/key_file.h"
#include "rejoin/transport/blocked_signals.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace node_reload_test {

using testing::AllOf;
using testing::Contains;
using testing::Each;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr SpaceOptions unstored{.durable = false};

// What the node tells of a peer; nothing: it does not name it.
std::optional<PeerStatus> told_of(const Node& node, const std::string& peer) {
  for (const SpaceStatus& space : node.status()) {
    const auto found = std::ranges::find(space.peers, peer, &PeerStatus::name);
    if (found != space.peers.end()) return *found;
  }
  return std::nullopt;
}

bool comes_to_hear(const Node& node, const std::string& peer, bool hears = true) {
  return eventually([&] {
    const auto told = told_of(node, peer);
    return told && told->alive == hears;
  });
}

Node open_with_space(NodeOptions options) {
  Node node = must(Node::open(std::move(options)));
  must(node.open_space("s", unstored));
  return node;
}

// ---- Who belongs is listed ----

TEST(NodePeersListed, one_that_only_dialled_in_stays_listed_until_it_is_removed) {
  TempDirectory directory;
  const NodeOptions options = quick_options("hub", directory.path());
  {
    Node hub = open_with_space(options);
    {
      NodeOptions edge = quick_options("edge");
      edge.listen = "";
      edge.peers["hub"] = hub.listen_endpoint();
      Node dials_in = open_with_space(edge);
      ASSERT_TRUE(comes_to_hear(hub, "edge"));
    }
    ASSERT_TRUE(comes_to_hear(hub, "edge", false));
    EXPECT_GE(told_of(hub, "edge")->silent_millis, 300u);  // quick_options' time-out
    EXPECT_THAT(hub.metrics(), AllOf(HasSubstr("\nrejoin_peer_up{peer=\"edge\"} 0\n"),
                                     HasSubstr("\nrejoin_peer_silent_seconds{peer=\"edge\"} ")));
    EXPECT_THAT(hub.health(), Contains("no peer is reachable: edge"));
  }
  Node again = open_with_space(options);  // it was not there since this process began
  ASSERT_TRUE(told_of(again, "edge"));
  EXPECT_TRUE(told_of(again, "edge")->was_heard());
  must(again.remove_member("edge"));
  EXPECT_FALSE(told_of(again, "edge"));
  EXPECT_EQ(again.remove_member("edge").error().code, ErrorCode::invalid_argument);
  again.stop();
  EXPECT_FALSE(told_of(open_with_space(options), "edge"));
}

TEST(NodePeersListed, a_dead_member_of_an_overlay_stays_listed_until_it_is_removed) {
  std::vector<std::optional<Node>> nodes(3);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    NodeOptions options = quick_options("n" + std::to_string(i));
    options.overlay.emplace();
    if (i > 0) options.peers["n0"] = nodes[0]->listen_endpoint();
    nodes[i] = open_with_space(options);
  }
  const auto comes_to_be = [&](transport::Life life) {
    return eventually([&] {
      return std::ranges::any_of(nodes[0]->members(), [&](const MemberStatus& member) {
        return member.name == "n2" && member.life == life;
      });
    });
  };
  ASSERT_TRUE(comes_to_hear(*nodes[0], "n2") && comes_to_be(transport::Life::alive));
  nodes[2].reset();
  ASSERT_TRUE(comes_to_be(transport::Life::dead));
  ASSERT_TRUE(told_of(*nodes[0], "n2"));
  EXPECT_TRUE(told_of(*nodes[0], "n2")->was_heard());
  must(nodes[0]->remove_member("n2"));
  EXPECT_TRUE(eventually([&] { return !told_of(*nodes[0], "n2"); }));
}

// ---- Reload ----

TEST(NodeReload, takes_up_peers_and_lets_go_of_them) {
  Node b = open_with_space(quick_options("b")), c = open_with_space(quick_options("c"));
  NodeOptions options = quick_options("a");
  options.peers["b"] = b.listen_endpoint();
  Node a = open_with_space(options);
  ASSERT_TRUE(comes_to_hear(a, "b"));
  options.peers = {{"c", c.listen_endpoint()}};
  must(a.reload(options));
  EXPECT_TRUE(comes_to_hear(a, "c"));
  EXPECT_TRUE(eventually([&] { return !told_of(a, "b"); }));
}

TEST(NodeReload, what_cannot_work_changes_nothing) {
  Node b = open_with_space(quick_options("b"));
  NodeOptions options = quick_options("a");
  options.peers["b"] = b.listen_endpoint();
  Node a = open_with_space(options);
  NodeOptions wrong = options;
  wrong.peers = {{"a", "tcp://127.0.0.1:1"}};
  EXPECT_EQ(a.reload(wrong).error().where, "peers.a");
  EXPECT_EQ(a.reload(NodeOptions::from_toml("name = 7")).error().code, ErrorCode::malformed);
  EXPECT_TRUE(comes_to_hear(a, "b"));
}

class NodeKeysReload : public testing::Test {
 protected:
  // Makes a key file and returns its public key.
  std::string make_key(const std::string& file) {
    return must(make_key_file(directory_.file(file))).public_key;
  }
  NodeOptions options_of(const std::string& name, const std::string& key_file) {
    NodeOptions options = quick_options(name);
    options.key_file = directory_.file(key_file);
    return options;
  }
  TempDirectory directory_;
};

TEST_F(NodeKeysReload, a_key_is_changed_without_cutting_anybody_off) {
  const std::string key_a = make_key("a"), old_b = make_key("b"), new_b = make_key("b2");
  NodeOptions options_a = options_of("a", "a"), options_b = options_of("b", "b");
  options_a.keys = options_b.keys = {{"a", key_a}, {"b", old_b}};
  Node a = open_with_space(options_a);
  options_b.peers["a"] = a.listen_endpoint();
  Node b = open_with_space(options_b);
  must(a.connect("b", b.listen_endpoint()));
  ASSERT_TRUE(comes_to_hear(a, "b"));

  // Everybody first learns the new key beside the old one; then the node takes it up; then the old
  // one goes.
  for (NodeOptions* options : {&options_a, &options_b}) options->further_keys["b"] = {new_b};
  must(a.reload(options_a));
  must(b.reload(options_b));
  options_b.key_file = directory_.file("b2");
  must(b.reload(options_b));
  Space at_a = must(a.open_space("s", unstored)), at_b = must(b.open_space("s", unstored));
  must(at_a.wait_for(must(set(at_b, "k", 1)).token(), patience));
  for (NodeOptions* options : {&options_a, &options_b}) {
    options->keys["b"] = new_b;
    options->further_keys.clear();
  }
  must(a.reload(options_a));
  must(b.reload(options_b));
  must(at_a.wait_for(must(set(at_b, "k", 2)).token(), patience));
  must(at_b.wait_for(must(set(at_a, "k", 3)).token(), patience));
  EXPECT_THAT(a.health(), IsEmpty());
  EXPECT_THAT(b.health(), IsEmpty());
}

TEST_F(NodeKeysReload, a_wrong_key_is_named_on_both_sides_until_it_is_corrected) {
  const std::string key_a = make_key("a"), key_b = make_key("b"), wrong = make_key("wrong");
  NodeOptions options_a = options_of("a", "a"), options_b = options_of("b", "b");
  options_a.keys = {{"b", wrong}};
  options_b.keys = {{"a", key_a}};
  Node a = open_with_space(options_a);
  options_b.peers["a"] = a.listen_endpoint();
  Node b = open_with_space(options_b);
  EXPECT_TRUE(eventually([&] {
    const auto at_a = a.health(), at_b = b.health();
    return std::ranges::any_of(at_a, [&](const auto& r) { return r.find(key_b) != r.npos; }) &&
           std::ranges::any_of(at_b, [&](const auto& r) { return r.find(key_b) != r.npos; });
  }));
  EXPECT_THAT(a.health(), Contains(AllOf(HasSubstr("refused a connection"), HasSubstr(key_b),
                                         HasSubstr("unreachable: b"))));
  EXPECT_THAT(b.health(), Contains(HasSubstr("no connection to a: it rejects this node's")));
  EXPECT_THAT(told_of(b, "a")->trouble, HasSubstr("it rejects this node's public key"));

  options_a.keys["b"] = key_b;
  must(a.reload(options_a));
  EXPECT_TRUE(comes_to_hear(a, "b"));
  EXPECT_TRUE(eventually([&] { return a.health().empty() && b.health().empty(); }));
}

// ---- Signals ----

TEST(NodeSignals, none_reaches_a_thread_of_the_nodes) {
  TempDirectory directory;
  NodeOptions options = quick_options("a", directory.path());
  options.key_file = directory.file("key");
  options.keys = {{"a", must(make_key_file(options.key_file)).public_key}};
  options.metrics_listen = "127.0.0.1:0";
  options.spaces = {{.name = "s", .durable = true, .history = HistoryPolicy(true)}};
  static std::atomic<int> handled;
  handled = 0;
  struct sigaction counts {
  }, before{};
  counts.sa_handler = [](int) { ++handled; };
  ASSERT_EQ(::sigaction(SIGUSR2, &counts, &before), 0);
  Node node = must(Node::open(options));
  Space space = must(node.open_space("s"));
  {
    // A running callback has this thread's mask, so only its idle thread can be checked.
    std::atomic<bool> was_called = false;
    const Subscription watching = space.watch({}, [&](const ChangeNotice&) { was_called = true; });
    must(set(space, "k", 1));
    ASSERT_TRUE(eventually([&] { return was_called.load(); }));
  }
  must(space.erase(must(Path::parse("/register:k"))));  // begins a thread of its own
  const transport::BlockedSignals here;
  sigset_t wanted;
  sigemptyset(&wanted);
  sigaddset(&wanted, SIGUSR2);
  const timespec limit{.tv_sec = 30, .tv_nsec = 0};
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(::kill(::getpid(), SIGUSR2), 0);
    ASSERT_EQ(::sigtimedwait(&wanted, nullptr, &limit), SIGUSR2) << "another thread took it";
  }
  EXPECT_EQ(handled, 0);
  ::sigaction(SIGUSR2, &before, nullptr);
}

}  // namespace node_reload_test
}  // namespace rejoin::node
