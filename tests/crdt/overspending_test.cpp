// A bounded counter whose rights were used twice shows its true value.
#include <gtest/gtest.h>

#include <set>

#include "host/hosting.h"
#include "rejoin/crdt/types/bounded_counter.h"
#include "site.h"

namespace rejoin::overspending_test {

class Shop : public Site {
 public:
  explicit Shop(std::uint64_t number) : Site(ReplicaId::from_words(number << 32, number)) {}

  BoundedCounterView stock() const { return root().bounded_counter("stock"); }
  EventPtr add(std::int64_t amount) {
    return commit([&](MapRef root) {
      BoundedCounterRef stock = root.bounded_counter("stock");
      (void)(amount > 0 ? stock.increment(amount) : stock.decrement(-amount));
    });
  }
  // Continues from the current state of `original`, as a node does after a restart.
  void succeed(const Shop& original, std::uint64_t number) {
    pull(original);
    document.become(original.document.self().successor(number));
    document.inherit();
  }
};

class Overspending : public testing::Test {
 protected:
  Overspending() {
    original.add(100);
    snapshot.succeed(original, 1);
  }
  Shop original{1};
  Shop snapshot{2};
  Shop other{3};
  const std::set<Path> the_stock{Path().child(Type::bounded_counter, Value("stock"))};
};

TEST_F(Overspending, shows_in_the_value_by_events_and_by_deltas) {
  const EventPtr spent = original.add(-70);
  ASSERT_TRUE(snapshot.add(-90));
  original.pull(snapshot);
  snapshot.receive(spent);
  expect_equal(original, snapshot);
  for (Shop* shop : {&original, &snapshot}) {
    EXPECT_EQ(shop->stock().value(), -60);
    EXPECT_EQ(shop->stock().debt(), 70);
    EXPECT_EQ(take_overdrawn_counters(shop->document), the_stock);
    EXPECT_TRUE(take_overdrawn_counters(shop->document).empty());
  }
}

TEST_F(Overspending, shows_if_two_successors_take_the_same_rights) {
  other.succeed(original, 2);
  ASSERT_TRUE(snapshot.add(-100));
  ASSERT_TRUE(other.add(-100));
  other.pull(snapshot);
  EXPECT_EQ(other.stock().value(), -100);
}

TEST_F(Overspending, stops_decrements_at_the_bound) {
  original.add(-30);
  snapshot.add(-10);
  snapshot.pull(original);
  EXPECT_EQ(snapshot.stock().value(), 60);
  EXPECT_EQ(snapshot.stock().rights_here(), 60);
  EXPECT_FALSE(snapshot.add(-61));
  EXPECT_TRUE(snapshot.add(-60));
  EXPECT_EQ(snapshot.stock().value(), 0);
}

TEST_F(Overspending, is_made_up_by_any_replica_before_it_can_spend) {
  original.add(-100);
  snapshot.add(-100);
  other.pull(original);
  other.pull(snapshot);
  other.add(105);
  EXPECT_EQ(other.stock().value(), 5);
  EXPECT_FALSE(other.add(-6));
  EXPECT_TRUE(other.add(-5));
}

TEST_F(Overspending, is_not_mistaken_for_a_removal_during_a_takeover) {
  other.pull(original);
  original.add(-10);
  snapshot.succeed(original, 2);
  snapshot.add(-20);
  other.commit([](MapRef root) { ASSERT_TRUE(root.remove("stock", Type::bounded_counter).ok()); });
  other.add(50);
  other.pull(snapshot);
  EXPECT_EQ(other.stock().debt(), 0);
  EXPECT_EQ(other.stock().rights_here(), 50);
}

}  // namespace rejoin::overspending_test
