// Sorted sets by example, and with the features that every type has: JSON, undo and expiry.
#include <gmock/gmock.h>

#include <limits>
#include <nlohmann/json.hpp>
#include <thread>

#include "host/hosting.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/revert.h"
#include "rejoin/crdt/types/key_order.h"
#include "site.h"

namespace rejoin::sorted_set_test {

using nlohmann::json;
using testing::ElementsAre;

constexpr double infinity = std::numeric_limits<double>::infinity();

class SortedSet : public testing::Test {
 protected:
  static EventPtr assign(Site& site, const Value& member, double score) {
    return site.commit([&](MapRef root) { EXPECT_TRUE(root.sorted_set("z").set(member, score)); });
  }
  static EventPtr add(Site& site, const Value& member, double amount) {
    return site.commit(
        [&](MapRef root) { EXPECT_TRUE(root.sorted_set("z").increment(member, amount)); });
  }
  static EventPtr remove(Site& site, const Value& member) {
    return site.commit([&](MapRef root) { EXPECT_TRUE(root.sorted_set("z").remove(member)); });
  }
  static std::optional<double> score(const Site& site, const Value& member) {
    return site.root().sorted_set("z").score(member);
  }

  // Reverts one event of a history that `a` wrote alone, and adds the result to that history.
  void revert_at(std::vector<EventPtr>& events, std::size_t which) {
    std::vector<Past> pasts;
    for (const Path& place : places_to_revert(*events[which])) {
      Past past{place, Document(ReplicaId{}), {}};
      for (std::size_t i = 0; i < events.size(); ++i) {
        if (!touches(*events[i], place)) continue;
        if (i < which) past.before.replay(*events[i], place);
        if (i > which) past.since.push_back(events[i]);
      }
      pasts.push_back(std::move(past));
    }
    Transaction transaction = a.begin();
    ASSERT_TRUE(revert(transaction, *events[which], std::move(pasts)));
    if (EventPtr event = transaction.commit()) events.push_back(std::move(event));
  }

  Site a{ReplicaId::from_words(1, 1)};
  Site b{ReplicaId::from_words(2, 2), 100};
};

TEST_F(SortedSet, increments_sum_and_survive_a_concurrent_removal_or_assignment) {
  assign(a, "ann", 10);
  exchange(a, b);
  add(a, "ann", 1);
  add(b, "ann", 2);
  exchange(a, b);
  EXPECT_EQ(score(a, "ann"), 13);
  remove(a, "ann");
  add(b, "ann", 5);
  exchange(a, b);
  EXPECT_EQ(score(a, "ann"), 5);
  assign(a, "ann", 100);
  add(a, "ann", 0.5);
  assign(b, "ann", 200);
  exchange(a, b);
  EXPECT_EQ(score(a, "ann"), 200.5);
}

TEST_F(SortedSet, opposite_infinities_do_not_merge_into_nan) {
  add(a, "m", infinity);
  add(b, "m", -infinity);
  exchange(a, b);
  EXPECT_EQ(score(a, "m"), -infinity);
}

TEST_F(SortedSet, strings_and_bytes_are_ordered_together) {
  for (const Value& member : {Value("b"), Value::bytes("a\xFF"), Value("a"), Value(7)}) {
    assign(a, member, 1);
  }
  EXPECT_THAT(a.root().sorted_set("z").range(0, 9),
              ElementsAre(ScoredMember{7, 1}, ScoredMember{"a", 1},
                          ScoredMember{Value::bytes("a\xFF"), 1}, ScoredMember{"b", 1}));
}

TEST_F(SortedSet, a_rejected_write_changes_nothing) {
  Transaction transaction = a.begin();
  SortedSetRef set = transaction.root().sorted_set("z");
  EXPECT_EQ(set.set("m", std::numeric_limits<double>::quiet_NaN()).error().code,
            ErrorCode::invalid_argument);
  EXPECT_EQ(set.set("\xFF", 1).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(set.increment(std::string(limits::value_bytes_max + 1, 'x'), 1).error().code,
            ErrorCode::limit_exceeded);
  EXPECT_TRUE(set.remove("m"));
  EXPECT_TRUE(transaction.root().remove("z", Type::sorted_set));
  EXPECT_EQ(transaction.commit(), nullptr);
}

TEST_F(SortedSet, json_round_trips_and_only_differences_are_written) {
  const json wanted = json::parse(R"({"z": {"$sorted_set": [
      {"member": "low", "score": {"$double": "-inf"}}, {"member": 7, "score": 1.5}]}})");
  for (const bool is_first : {true, false}) {
    Transaction transaction = a.begin();
    ASSERT_TRUE(from_json(transaction, {}, wanted));
    EXPECT_EQ(transaction.commit() != nullptr, is_first);
  }
  EXPECT_EQ(score(a, 7), 1.5);
  EXPECT_EQ(*to_json(a.document), wanted);
  EXPECT_EQ(*to_json(a.document, *Path::parse("/sorted_set:z/counter:integer:7")), 1.5);
}

TEST_F(SortedSet, json_that_only_resembles_one_stays_a_map) {
  for (const char* entries : {"[1]", R"([{"member": 1, "score": "high"}])",
                              R"([{"member": 1, "score": 1}, {"member": 1, "score": 2}])"}) {
    const json wanted = {{"z", {{"$sorted_set", json::parse(entries)}}}};
    Transaction transaction = a.begin();
    ASSERT_TRUE(from_json(transaction, {}, wanted));
    EXPECT_EQ(*to_json(a.document), wanted);
  }
}

TEST_F(SortedSet, each_kind_of_write_can_be_reverted) {
  std::vector events{assign(a, "m", 10), add(a, "m", 0.5), add(a, "m", 2)};
  revert_at(events, 1);
  EXPECT_EQ(score(a, "m"), 12);
  events.push_back(assign(a, "m", infinity));
  revert_at(events, events.size() - 1);
  EXPECT_EQ(score(a, "m"), 12);
  events.push_back(remove(a, "m"));
  revert_at(events, events.size() - 1);
  EXPECT_EQ(score(a, "m"), 12);
  events.push_back(a.commit([](MapRef root) { EXPECT_TRUE(root.remove("z", Type::sorted_set)); }));
  revert_at(events, events.size() - 1);
  EXPECT_EQ(score(a, "m"), 12);
  events.push_back(add(a, "new", 0.1));
  revert_at(events, events.size() - 1);
  EXPECT_EQ(score(a, "new"), std::nullopt);
}

TEST_F(SortedSet, origins_and_writes_report_scores_as_doubles) {
  assign(a, "m", 10);
  EXPECT_EQ(writes_of(*add(a, "m", 0.5)).front().total_value(), Value(10.5));
  EXPECT_THAT(a.document.origins(*Path::parse("/sorted_set:z")),
              ElementsAre(testing::Field(&Origin::value, Value(0.5)),
                          testing::Field(&Origin::value, Value(10.0))));
}

TEST_F(SortedSet, a_write_after_expiry_starts_from_empty_until_the_clock_is_corrected) {
  const auto at = [](int millis) { return WallTime(std::chrono::milliseconds(millis)); };
  set_time(a.document, at(1));
  for (int i = 0; i < 40; ++i) assign(a, i, 10);
  ASSERT_EQ(a.root().sorted_set("z").size(), 40U);
  Transaction expiring = a.begin();
  ASSERT_TRUE(expire_at(expiring, Path().map("z"), at(100)));
  expiring.commit();
  set_time(a.document, at(200));
  EXPECT_EQ(a.root().sorted_set("z").size(), 0U);
  add(a, 1, 0.5);
  EXPECT_THAT(a.root().sorted_set("z").range(0, 9), ElementsAre(ScoredMember{1, 0.5}));

  set_time(a.document, at(50));
  Transaction restoring = a.begin();
  ASSERT_TRUE(collect_expired(restoring, {.self = "a", .others = {"b"}}));
  restoring.commit();
  EXPECT_THAT(a.root().sorted_set("z").range(38, 99),
              ElementsAre(ScoredMember{39, 10}, ScoredMember{1, 10.5}));
}

TEST_F(SortedSet, readers_may_update_the_index_concurrently) {
  for (int round = 0; round < 50; ++round) {
    b.commit([&](MapRef root) {
      for (int i = 0; i < 100; ++i) EXPECT_TRUE(root.sorted_set("z").set(i, (i + round) % 100));
    });
    a.pull(b);
    std::vector<std::jthread> readers(4);
    for (std::jthread& reader : readers) {
      reader = std::jthread([&] { EXPECT_EQ(a.root().sorted_set("z").rank(0), round); });
    }
  }
}

TEST_F(SortedSet, key_order_follows_sets_and_maps) {
  a.commit([](MapRef root) {
    for (int i = 10; i < 50; ++i) {
      EXPECT_TRUE(root.set("s").add(std::to_string(i)));
      EXPECT_TRUE(root.map("m").reg(std::to_string(i)).set(i));
    }
    EXPECT_TRUE(root.map("m").counter("0").add(1));
    for (const KeyOrder& order : {KeyOrder(root.set("s")), KeyOrder(root.map("m"), Type::reg)}) {
      EXPECT_EQ(order.size(), 40U);
    }
    EXPECT_TRUE(root.set("s").remove("11"));
    EXPECT_TRUE(root.map("m").remove("11", Type::reg));
    for (const KeyOrder& order : {KeyOrder(root.set("s")), KeyOrder(root.map("m"), Type::reg)}) {
      EXPECT_THAT(order.range(0, 2), ElementsAre("10", "12"));
      EXPECT_EQ(order.lower_bound("2"), 9U);
    }
  });
}

}  // namespace rejoin::sorted_set_test
