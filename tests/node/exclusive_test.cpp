// Space::transact_exclusive() on running nodes.
#include <gtest/gtest.h>

#include <algorithm>
#include <mutex>
#include <set>
#include <thread>

#include "nodes.h"

namespace rejoin::node {
namespace exclusive_test {

class ExclusiveWrites : public testing::Test {
 protected:
  void start(const ExclusiveConfig& config) {
    for (const char* name : {"a", "b", "c"}) {
      NodeOptions options = quick_options(name);
      options.exclusive = config;
      nodes.push_back(must(Node::open(options)));
      spaces.push_back(must(nodes.back().open_space("s", {.durable = false})));
    }
    connect_all({&nodes.at(0), &nodes.at(1), &nodes.at(2)});
    for (const Space& space : spaces) {
      ASSERT_TRUE(eventually(
          [&] { return std::ranges::count(space.status().peers, true, &PeerStatus::alive) == 2; }));
    }
  }
  static Result<Receipt> draw(Space& space, std::int64_t& number,
                              std::optional<Exclusivity> rule = {}) {
    const auto write = [&](Transaction& transaction) {
      number = transaction.root().reg("n").get().value_or(Value(0)).as_integer() + 1;
      return transaction.root().reg("n").set(number);
    };
    return space.transact_exclusive(write, {}, rule);
  }

  std::vector<Node> nodes;
  std::vector<Space> spaces;
};

TEST_F(ExclusiveWrites, threads_on_all_nodes_draw_each_number_once) {
  start({.wait = std::chrono::minutes(1)});
  std::mutex mutex;
  std::set<std::int64_t> numbers;
  const auto work = [&](Space& space) {
    for (int i = 0; i < 100; ++i) {
      std::int64_t number = 0;
      EXPECT_TRUE(must(draw(space, number)).is_exclusive());
      const std::lock_guard guard(mutex);
      numbers.insert(number);
    }
  };
  std::vector<std::jthread> threads;
  threads.reserve(6);
  for (std::size_t i = 0; i < 6; ++i) threads.emplace_back(work, std::ref(spaces[i % 3]));
  threads.clear();
  EXPECT_EQ(numbers.size(), 600U);
}

TEST_F(ExclusiveWrites, without_the_owner_a_write_is_refused_or_says_that_it_was_local) {
  start({.wait = std::chrono::milliseconds(200), .required = {"s*"}});
  std::int64_t number = 0;
  ASSERT_TRUE(eventually([&] { return draw(spaces[0], number).ok(); }));
  for (const char* peer : {"a", "c"}) nodes[1].set_link(peer, false);
  const Result<Receipt> refused = draw(spaces[1], number);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::busy);
  EXPECT_FALSE(must(draw(spaces[1], number, Exclusivity::preferred)).is_exclusive());
  EXPECT_FALSE(must(draw(spaces[1], number, Exclusivity::local)).is_exclusive());
  EXPECT_EQ(nodes[1].counters().nonexclusive_writes, 1U);
}

}  // namespace exclusive_test
}  // namespace rejoin::node
