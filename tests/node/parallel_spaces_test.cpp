// A space that is held up, by a callback or by the disk, holds up no other.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "admin_lines.h"
#include "host/paging.h"
#include "nodes.h"
#include "slow_reads.h"
#include "temp_directory.h"

namespace rejoin::node::parallel_spaces_test {

Status add_one(Transaction& transaction) { return transaction.root().counter("n").add(1); }

std::int64_t count_in(const Space& space) {
  return space.read([](const Document& document) { return document.root().counter("n").value(); });
}

// Stops the threads that pass it until it is opened.
class Gate {
 public:
  void pass() {
    reached_.raise();
    EXPECT_TRUE(opened_.wait_for(1));
  }
  bool is_reached() { return reached_.wait_for(1); }
  bool is_open() { return opened_.count() > 0; }
  void open() { opened_.raise(); }

 private:
  Signal reached_;
  Signal opened_;
};

// After the restart, the cells of "held" are in the database, and exceed its block cache.
Node restarted_with_data(const std::string& directory) {
  {
    Node first = must(Node::open(quick_options("a", directory)));
    Space space = must(first.open_space("held"));
    for (int i = 0; i < 2000; ++i) must(set(space, std::to_string(i), std::string(1000, 'x')));
    must(first.close_space("held"));
    EXPECT_TRUE(eventually([&] { return space.has_evicted(); }));
  }
  return must(Node::open(quick_options("a", directory)));
}

// The space "held" of node a is held up, and "free" must not be.
class ParallelSpaces : public ::testing::Test {
 protected:
  ParallelSpaces() {
    for (const char* name : {"held", "free"}) {
      must(a.open_space(name));
      must(b.open_space(name));
    }
    connect_all({&a, &b});
    Space held = space(a, "held");
    must(must(held.transact(add_one)).wait_on_peers(1, patience));
  }
  ~ParallelSpaces() override { gate.open(); }

  static Space space(Node& node, const char* name) { return must(node.space(name)); }

  void evict_held() {
    must(a.close_space("held"));
    Space held = space(a, "held");
    const auto is_evicted = [](const Document& document) {
      return resident_bytes(document) < 10'000;
    };
    ASSERT_TRUE(eventually([&] { return held.read(is_evicted); }));
    are_reads_held = true;
  }

  // It goes on for several anti-entropy rounds.
  void expect_free_space_to_work() {
    Space here = space(a, "free");
    Space there = space(b, "free");
    Space held_there = space(b, "held");
    must(held_there.transact(add_one));
    const std::uint64_t checks = b.counters().certificate_checks;
    for (int round = 0; round < 20 || b.counters().certificate_checks < checks + 3; ++round) {
      const Receipt own = must(here.transact(add_one));
      must(own.wait_durable(patience));
      must(own.wait_on_peers(1, patience));
      must(here.wait_for(must(there.transact(add_one)).token(), patience));
      ASSERT_EQ(count_in(here), 2 * (round + 1));
      ASSERT_FALSE(a.metrics().empty());
      ASSERT_FALSE(HasFailure());
    }
  }
  void expect_held_space_to_catch_up(std::int64_t count) {
    gate.open();
    for (Node* node : {&a, &b})
      EXPECT_TRUE(eventually([&] { return count_in(space(*node, "held")) == count; }));
  }

  Gate gate;
  std::atomic<bool> are_reads_held = false;
  const SlowReads disk{[this] {
    if (are_reads_held) gate.pass();
  }};
  const TempDirectory a_directory;
  const TempDirectory b_directory;
  Node a = restarted_with_data(a_directory.path());
  Node b = must(Node::open(quick_options("b", b_directory.path())));
};

TEST_F(ParallelSpaces, a_transaction_that_does_not_return_holds_up_no_other_space) {
  auto slow = std::async(std::launch::async, [&] {
    return space(a, "held").transact([&](Transaction& transaction) {
      gate.pass();
      return add_one(transaction);
    });
  });
  ASSERT_TRUE(gate.is_reached());
  expect_free_space_to_work();
  expect_held_space_to_catch_up(3);
  must(must(slow.get()).wait_on_peers(1, patience));
}

TEST_F(ParallelSpaces, health_names_a_space_that_stays_locked) {
  const std::jthread slow(
      [&] { space(a, "held").read([&](const Document& /*document*/) { gate.pass(); }); });
  const std::vector<std::string> expected = {
      "spaces have been locked for more than 2 s by a read or a transaction: held"};
  EXPECT_TRUE(eventually([&] { return a.health() == expected; }));
  EXPECT_FALSE(a.is_ready());
  gate.open();
  EXPECT_TRUE(eventually([&] { return a.health().empty() && a.is_ready(); }));
}

TEST_F(ParallelSpaces, a_read_from_the_disk_holds_up_no_other_space) {
  evict_held();
  auto slow = std::async(std::launch::async, [&] { return space(a, "held").export_json(); });
  ASSERT_TRUE(gate.is_reached());
  expect_free_space_to_work();
  expect_held_space_to_catch_up(2);
  EXPECT_GT(must(slow.get()).size(), 2'000'000U);
}

TEST_F(ParallelSpaces, an_event_loop_leaves_the_disk_to_its_pool) {
  evict_held();
  AdminLines slow(a_directory.path() + "/admin.sock");
  AdminLines behind_it(a_directory.path() + "/admin.sock");
  AdminLines other(a_directory.path() + "/admin.sock");
  slow.send(R"({"command":"export","space":"held","path":"/"})"
            "\n");
  ASSERT_TRUE(gate.is_reached());
  behind_it.send(R"({"command":"apply","space":"held","ops":[{"op":"add","path":"/n"}]})"
                 "\n");
  for (int round = 0; round < 20; ++round) {
    other.send(R"({"command":"apply","space":"free","ops":[{"op":"add","path":"/n"}],)"
               R"("wait":{"peers":1}})"
               "\n");
    EXPECT_EQ(nlohmann::json::parse(other.receive())["ok"], true);
  }
  expect_held_space_to_catch_up(2);
  EXPECT_EQ(nlohmann::json::parse(slow.receive())["ok"], true);
  EXPECT_EQ(nlohmann::json::parse(behind_it.receive())["ok"], true);
}

TEST(ParallelWriters, every_commit_of_many_threads_is_durable_and_replicated) {
  constexpr std::int64_t commits = 3000;
  const TempDirectory directory;
  Node a = must(Node::open(quick_options("a", directory.path())));
  Node b = must(Node::open(quick_options("b")));
  const std::vector<std::pair<std::string, bool>> spaces = {
      {"one", true}, {"two", true}, {"brief", false}};
  for (const auto& [name, durable] : spaces) {
    must(a.open_space(name, {.durable = durable}));
    must(b.open_space(name, {.durable = false}));
  }
  connect_all({&a, &b});
  {
    std::vector<std::jthread> threads;
    threads.reserve(2 * spaces.size());
    for (std::size_t i = 0; i < 2 * spaces.size(); ++i) {
      threads.emplace_back([&, space = must(a.space(spaces[i / 2].first))]() mutable {
        for (std::int64_t made = 1; made <= commits; ++made) {
          must(space.transact(add_one));
          EXPECT_GE(count_in(space), made);
        }
      });
    }
  }
  // Nothing waits on node a, so it passes on the last commits of a stream by itself.
  for (const auto& [name, durable] : spaces)
    EXPECT_TRUE(
        eventually([&, &name = name] { return count_in(must(b.space(name))) == 2 * commits; }));
  a.stop();
  const Node again = must(Node::open(quick_options("a", directory.path())));
  EXPECT_EQ(count_in(must(again.space("one"))), 2 * commits);
}

TEST(ParallelWriters, a_stop_keeps_every_commit_that_has_succeeded) {
  const TempDirectory directory;
  Node node = must(Node::open(quick_options("a", directory.path())));
  Space space = must(node.open_space("s"));
  std::atomic<std::int64_t> succeeded = 0;
  std::jthread writer([&] {
    while (space.transact(add_one)) ++succeeded;
  });
  ASSERT_TRUE(eventually([&] { return succeeded > 1000; }));
  node.stop();
  writer.join();
  const Node again = must(Node::open(quick_options("a", directory.path())));
  EXPECT_EQ(count_in(must(again.space("s"))), succeeded);
}

TEST(ServerThreads, connections_on_several_threads_share_spaces_and_watches) {
  constexpr std::int64_t clients = 6;
  constexpr std::int64_t writes = 100;
  const TempDirectory directory;
  NodeOptions options = quick_options("a", directory.path());
  options.server_threads = 3;
  Node node = must(Node::open(options));
  const Space space = must(node.open_space("s"));
  AdminLines watcher(options.admin_socket_path());
  watcher.send(R"({"command":"watch","space":"s","path":"/counter:n"})"
               "\n");
  watcher.receive();
  {
    std::vector<std::jthread> threads;
    threads.reserve(clients);
    for (std::int64_t i = 0; i < clients; ++i) {
      threads.emplace_back([&] {
        AdminLines client(options.admin_socket_path());
        for (std::int64_t made = 0; made < writes; ++made) {
          client.send(R"({"command":"apply","space":"s","ops":[{"op":"add","path":"/n"}],)"
                      R"("wait":{"durable":true}})"
                      "\n");
          EXPECT_EQ(nlohmann::json::parse(client.receive())["ok"], true);
        }
        client.close();
      });
    }
  }
  EXPECT_EQ(count_in(space), clients * writes);
  while (nlohmann::json::parse(watcher.receive())["value"] != clients * writes) {
  }
}

}  // namespace rejoin::node::parallel_spaces_test
