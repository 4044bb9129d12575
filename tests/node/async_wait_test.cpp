// The calls of Space that need no waiting thread: check(), async_wait() and open_history().
#include <atomic>

#include "nodes.h"
#include "rejoin/node/space_history.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace async_wait_test {

class AsyncWait : public testing::Test {
 protected:
  static Node open(const std::string& name, const TempDirectory& directory) {
    NodeOptions options = quick_options(name, directory.path());
    options.spaces = {SpaceConfig{.name = "s", .history = true}};
    return must(Node::open(options));
  }
  std::function<void(bool)> count_calls() {
    return [this](bool holds) { ++(holds ? held : stopped); };
  }

  std::atomic<int> held = 0;
  std::atomic<int> stopped = 0;
  TempDirectory directory_a;
  TempDirectory directory_b;
  Node a = open("a", directory_a);
  Node b = open("b", directory_b);
  Space at_a = must(a.space("s"));
  Space at_b = must(b.space("s"));
  Receipt receipt = must(set(at_a, "k", 1));
  WaitCondition applied{.clock = receipt.writes()};
};

TEST_F(AsyncWait, a_condition_that_holds_is_reported_at_once) {
  EXPECT_TRUE(at_a.check(applied));
  const Subscription waiting = at_a.async_wait(applied, count_calls());
  EXPECT_EQ(held, 1);
}

TEST_F(AsyncWait, each_wait_that_is_not_cancelled_ends_once) {
  EXPECT_EQ(at_b.check(applied).error().code, ErrorCode::timeout);
  std::vector<Subscription> waiting(1000);
  for (Subscription& one : waiting) one = at_b.async_wait(applied, count_calls());
  waiting.resize(600);
  const Subscription replicated = at_a.async_wait(
      {.kind = WaitCondition::Kind::on_peer, .clock = receipt.writes(), .peer = "b"},
      count_calls());
  EXPECT_EQ(held, 0);

  connect_all({&a, &b});
  EXPECT_TRUE(eventually([&] { return held >= 601; }));
  a.stop();
  b.stop();
  EXPECT_EQ(held, 601);
  EXPECT_EQ(stopped, 0);
}

TEST_F(AsyncWait, stopping_the_node_ends_present_and_later_waits) {
  const Subscription before = at_b.async_wait(applied, count_calls());
  b.stop();
  EXPECT_EQ(stopped, 1);
  const Subscription after = at_b.async_wait(applied, count_calls());
  EXPECT_EQ(stopped, 2);
  EXPECT_EQ(at_b.check(applied).error().code, ErrorCode::closed);
}

TEST_F(AsyncWait, buffered_commits_are_readable_at_once_and_replicate_after_a_flush) {
  connect_all({&a, &b});
  Receipt last;
  for (int i = 0; i < 100; ++i) {
    last =
        must(at_a.transact_buffered({}, [&](Transaction& t) { return t.root().reg("n").set(i); }));
    EXPECT_EQ(get(at_a, "n"), Value(i));
  }
  at_a.flush();
  must(last.wait_on_peer("b", patience));
  EXPECT_EQ(get(at_b, "n"), Value(99));
}

TEST_F(AsyncWait, stopping_the_node_stores_buffered_commits) {
  must(at_a.transact_buffered({}, [](Transaction& t) { return t.root().reg("n").set(7); }));
  a.stop();
  a = open("a", directory_a);
  EXPECT_EQ(get(must(a.space("s")), "n"), Value(7));
}

TEST_F(AsyncWait, a_preview_writes_nothing_and_a_check_can_refuse_a_revert) {
  must(receipt.wait_durable(patience));
  SpaceHistory history = must(at_a.open_history());
  const auto allow = [](const Event&) { return Status(); };
  const auto refuse = [](const Event&) -> Status { return make_error(ErrorCode::busy, "not now"); };

  EXPECT_EQ(must(history.preview_revert(receipt.dot(), allow)).changes.size(), 1U);
  EXPECT_EQ(history.revert(receipt.dot(), {}, refuse).error().code, ErrorCode::busy);
  EXPECT_EQ(get(at_a, "k"), Value(1));
  must(history.revert(receipt.dot(), {}, allow));
  EXPECT_EQ(get(at_a, "k"), std::nullopt);
}

}  // namespace async_wait_test
}  // namespace rejoin::node
