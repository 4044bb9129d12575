// The node's own work on a space reads the disk without holding up other spaces.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "nodes.h"
#include "rejoin/crdt/expiry.h"
#include "slow_reads.h"
#include "temp_directory.h"

namespace rejoin::node::slow_disk_test {

constexpr int keys = 4000;

// Node a has the space "cold", which exceeds its caches. During a test, each disk read lasts until
// a write to the space "hot" is durable.
class SlowDisk : public ::testing::Test {
 protected:
  SlowDisk() {
    start_a();
    must(a->open_space("cold"));
    Space space = cold();
    for (int key = 0; key < keys; ++key) {
      const Receipt receipt = must(set(space, std::to_string(key), std::string(1000, 'x')));
      if (key % 100 == 0) must(receipt.wait_durable(patience));
    }
  }
  ~SlowDisk() override { is_slow = false; }

  void start_a(std::int64_t awake_spaces_max = 100) {
    NodeOptions options = quick_options("a", directory.path());
    options.members = members;
    options.forget_after = milliseconds(100);
    options.cache_bytes = 1'000'000;
    options.awake_spaces_max = awake_spaces_max;
    a = std::make_unique<Node>(must(Node::open(options)));
    hot = std::make_unique<Space>(must(a->open_space("hot")));
  }
  // Afterwards the cells are in the database, and no events are kept.
  void restart_a(std::int64_t awake_spaces_max = 100) {
    must(a->close_space("cold"));
    a->stop();
    start_a(awake_spaces_max);
  }
  void make_cold_dormant() {
    restart_a(1);
    ASSERT_TRUE(eventually([&] {
      must(set(*hot, "k", 0));
      return a->counters().spaces_suspended > 0;
    }));
    a->stop();
    start_a();  // which reads the catalog
  }
  Node replica_of_cold() {
    NodeOptions options = quick_options("b");
    options.members = members;
    Node b = must(Node::open(options));
    const Space there = must(b.open_space("cold", {.durable = false}));
    connect_all({a.get(), &b});
    must(there.wait_for(cold().token(), patience));
    return b;
  }
  Space cold() { return must(a->space("cold")); }

  void expect_reads_to_delay_nothing() {
    is_slow = false;
    EXPECT_GT(reads, 0);
    EXPECT_FALSE(has_delayed);
  }

  void before_read() {
    if (!is_slow) return;
    ++reads;
    std::unique_lock guard(mutex);
    const std::future<void>& write = writes.emplace_back(std::async(
        std::launch::async, [this] { must(must(set(*hot, "k", 1)).wait_durable(patience)); }));
    guard.unlock();
    if (write.wait_for(patience / 2) == std::future_status::ready) return;
    has_delayed = true;
    is_slow = false;
  }

  std::vector<std::string> members;
  std::atomic<bool> is_slow = false;
  std::atomic<int> reads = 0;
  std::atomic<bool> has_delayed = false;
  std::mutex mutex;
  const SlowReads disk{[this] { before_read(); }};
  const TempDirectory directory;
  std::unique_ptr<Space> hot;
  std::list<std::future<void>> writes;
  std::unique_ptr<Node> a;
};

TEST_F(SlowDisk, a_read_wakes_a_dormant_space) {
  make_cold_dormant();
  const Space space = cold();
  is_slow = true;
  EXPECT_TRUE(get(space, "7"));
  expect_reads_to_delay_nothing();
}

TEST_F(SlowDisk, a_peer_wakes_a_dormant_space) {
  Node b = replica_of_cold();
  make_cold_dormant();
  Space there = must(b.space("cold"));
  const Receipt receipt = must(set(there, "7", "new"));
  is_slow = true;
  connect_all({a.get(), &b});
  must(receipt.wait_on_peers(1, patience));
  expect_reads_to_delay_nothing();
}

TEST_F(SlowDisk, a_peer_catches_up) {
  Node b = replica_of_cold();
  restart_a();
  b.stop();
  b = must(Node::open(quick_options("b")));
  const Space there = must(b.open_space("cold", {.durable = false}));
  const CausalToken all = cold().token();
  EXPECT_TRUE(get(cold(), "7"));
  is_slow = true;
  connect_all({a.get(), &b});
  must(there.wait_for(all, patience));
  expect_reads_to_delay_nothing();
}

TEST_F(SlowDisk, entries_expire_and_are_collected) {
  Space space = cold();
  for (int key = 0; key < keys; key += 400) {
    must(space.transact([&](Transaction& transaction) {
      return expire_after(transaction, Path().child(Type::reg, std::to_string(key)),
                          milliseconds(4000 + key / 40));
    }));
  }
  restart_a();
  space = cold();
  EXPECT_TRUE(get(space, "7"));
  is_slow = true;
  EXPECT_TRUE(eventually([&] { return !space.read(has_expiries); }));
  expect_reads_to_delay_nothing();
}

TEST_F(SlowDisk, tombstones_are_collected) {
  members = {"a", "b"};  // so the tombstones are stored until b has seen them
  restart_a();
  Node b = replica_of_cold();
  restart_a();
  Space space = cold();
  for (int key = 0; key < keys; key += 400) {
    must(space.transact([&](Transaction& transaction) {
      return transaction.root().reg(std::to_string(key)).clear();
    }));
  }
  restart_a();
  space = cold();
  const auto has_tombstones = [](const Document& document) { return document.touch_count() > 0; };
  EXPECT_TRUE(space.read(has_tombstones));
  is_slow = true;
  connect_all({a.get(), &b});
  EXPECT_TRUE(eventually([&] { return !space.read(has_tombstones); }));
  expect_reads_to_delay_nothing();
}

}  // namespace rejoin::node::slow_disk_test
