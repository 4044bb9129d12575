#include "rejoin/crdt/types/subtree.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rejoin {
namespace {

class Subtree : public testing::Test {
 protected:
  void change(const std::function<Status(Transaction&, MapRef&)>& write) {
    Transaction transaction = document_.begin({});
    MapRef keys = transaction.root().map("keys");
    ASSERT_TRUE(write(transaction, keys).ok());
    transaction.commit();
  }
  void push(std::string_view name, const Value& value) {
    change([&](Transaction&, MapRef& keys) { return keys.map(name).list("items").push(value); });
  }
  void expire(std::string_view name, std::int64_t ms) {
    change([&](Transaction& transaction, MapRef&) {
      return expire_at(transaction, Path().map("keys").map(name), at(ms));
    });
  }
  MapView keys() const { return document_.root().map("keys"); }
  static WallTime at(std::int64_t ms) { return WallTime(std::chrono::milliseconds(ms)); }

  Document document_{ReplicaId{{1}}};
};

TEST_F(Subtree, hash_changes_with_every_write_below_a_child_and_with_no_other) {
  EXPECT_EQ(hash_of_child(keys(), "a"), StateHash());
  push("a", 1);
  const StateHash first = hash_of_child(keys(), "a");
  push("b", 1);
  EXPECT_EQ(hash_of_child(keys(), "a"), first);
  change([](Transaction&, MapRef& keys) { return keys.map("a").list("items").remove(0); });
  push("a", 1);
  EXPECT_NE(hash_of_child(keys(), "a"), first);
}

TEST_F(Subtree, memory_grows_with_the_content) {
  push("small", "x");
  push("large", std::string(5000, 'x'));
  EXPECT_LT(memory_of_child(keys(), "small"), 5000U);
  EXPECT_GT(memory_of_child(keys(), "large"), 5000U);
}

TEST_F(Subtree, copy_replaces_what_has_expired_under_the_new_name) {
  push("a", 1);
  push("b", 2);
  expire("b", 10);
  set_time(document_, at(20));
  change([](Transaction&, MapRef& keys) { return copy_child(keys, "a", "b"); });
  EXPECT_THAT(keys().map("b").list("items").values(), testing::ElementsAre(Value(1)));
  EXPECT_EQ(expiry_of_name(keys(), "b"), std::nullopt);
  EXPECT_TRUE(document_.check_invariants().ok());
}

TEST_F(Subtree, copy_leaves_out_what_has_expired_below_the_child) {
  push("a", 1);
  change([](Transaction& transaction, MapRef& keys) {
    MapRef a = keys.map("a");
    EXPECT_TRUE(a.sorted_set("ranks").set("ann", 1).ok());
    EXPECT_TRUE(a.counter("count").add(1).ok());
    EXPECT_TRUE(a.text("text").append("x").ok());
    EXPECT_TRUE(a.map("inner").reg("name").set("x").ok());
    for (const char* name : {"ranks", "count", "text", "inner"}) {
      EXPECT_TRUE(expire_at(transaction, Path().map("keys").map("a").map(name), at(10)).ok());
    }
    return Status();
  });
  set_time(document_, at(20));
  change([](Transaction&, MapRef& keys) { return copy_child(keys, "a", "b"); });
  EXPECT_THAT(keys().map("b").children(), testing::ElementsAre(Child{"items", Type::list}));
}

TEST_F(Subtree, expired_child_is_not_visited_but_has_its_expiry) {
  push("a", 1);
  push("b", 2);
  expire("b", 10);
  set_time(document_, at(20));
  std::vector<std::string> names;
  for_each_child(keys(), [&](std::string_view name, Type) { names.emplace_back(name); });
  EXPECT_THAT(names, testing::ElementsAre("a"));
  EXPECT_EQ(expiry_of_name(keys(), "a"), std::nullopt);
  EXPECT_EQ(expiry_of_name(keys(), "b"), at(10));
}

}  // namespace
}  // namespace rejoin
