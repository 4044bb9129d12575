// What has expired reads, and is written, as if it had been removed: for every type and operation.
#include <random>

#include "operations.h"
#include "rejoin/crdt/expiry.h"
#include "server/reads/reading.h"

namespace rejoin::node {
namespace expiry_operations_test {

using nlohmann::json;

const json& every_operation() {
  static const json all = json::parse(R"([
    {"op": "set", "path": "/sessions/s/r", "value": 1},
    {"op": "set", "path": "/sessions/s/max_register:most", "value": 7},
    {"op": "add", "path": "/sessions/s/n"},
    {"op": "put", "path": "/sessions/s/counter:n", "value": 5},
    {"op": "flag", "path": "/sessions/s/disable_flag:f", "on": false},
    {"op": "include", "path": "/sessions/s/remove_wins_set:e", "value": "x"},
    {"op": "push", "path": "/sessions/s/l", "values": [{"a": [1, []]}, null, [2], 3]},
    {"op": "pop", "path": "/sessions/s/l"},
    {"op": "move", "path": "/sessions/s/l", "from": 2, "to": 1},
    {"op": "push", "path": "/sessions/s/log:g", "value": 1},
    {"op": "splice", "path": "/sessions/s/t", "text": "héllo"},
    {"op": "mark", "path": "/sessions/s/t", "begin": 1, "end": 3, "name": "bold", "value": true},
    {"op": "create_node", "path": "/sessions/s/o", "name": "p"},
    {"op": "create_node", "path": "/sessions/s/o", "name": "q", "parent": "p"},
    {"op": "within_node", "path": "/sessions/s/o", "name": "q",
     "ops": [{"op": "add", "path": "/n"}]},
    {"op": "add", "path": "/sessions/s/bounded_counter:b", "amount": 3},
    {"op": "add", "path": "/sessions/s/bounded_counter:b", "amount": -2},
    {"op": "put", "path": "/sessions/s/m", "value": {"x": {}, "y": [1]}},
    {"op": "import", "path": "/sessions/s/m", "json": {"z": 1}, "remove_missing": false},
    {"op": "turn", "session": "s", "once": true,
     "turn": {"role": "user", "content": "a", "id": "1"}},
    {"op": "plan", "session": "s", "step": "b", "after": ["a"]}])");
  return all;
}

struct Replica {
  Replica() { at(1); }
  void at(std::int64_t ms) { set_time(document, WallTime(std::chrono::milliseconds(ms))); }
  bool apply(const json& operation) {
    Transaction transaction = document.begin({HybridTime{++writes}});
    if (!apply_operations(transaction, json::array({operation}))) return false;
    transaction.commit();
    return true;
  }
  void expire(const std::string& path, std::int64_t ms) {
    EXPECT_TRUE(apply({{"op", "expire"}, {"path", path}, {"at_ms", ms}}));
  }
  void collect(std::vector<std::string> others) {
    Transaction transaction = document.begin({HybridTime{++writes}});
    EXPECT_TRUE(collect_expired(transaction, {"a", std::move(others)}));
    transaction.commit();
  }
  json shown() const { return *to_json(document); }
  json read(const char* path, const char* as) const {
    return (*Reading().find(document.root(), parse_query({{"path", path}, {"as", as}}, {"query"})))
        .value();
  }

  Document document{ReplicaId::from_words(1, 2)};
  std::uint64_t writes = 0;
};

TEST(ExpiryProperty, what_has_expired_is_as_if_it_had_been_removed) {
  const char* names[] = {"",   "/r", "/n", "/e",   "/l",     "/g",       "/t",
                         "/o", "/b", "/m", "/m/y", "/turns", "/workflow"};
  for (unsigned seed = 1; seed <= 150; ++seed) {
    std::mt19937 dice(seed);
    Replica expiring, removing;
    for (std::int64_t step = 2; step < 120; ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      if (dice() % 4 == 0) {
        const std::string path = std::string("/sessions/s") + names[dice() % std::size(names)];
        expiring.expire(path, step);
        const StateHash hash = expiring.document.hash();
        expiring.at(step);
        ASSERT_EQ(expiring.document.hash(), hash);
        ASSERT_TRUE(removing.apply({{"op", "delete"}, {"path", path}}));
      } else if (dice() % 20 == 0) {
        expiring.collect({});
      } else {
        const json& operation = every_operation()[dice() % every_operation().size()];
        ASSERT_EQ(expiring.apply(operation), removing.apply(operation)) << operation;
      }
      ASSERT_EQ(expiring.shown(), removing.shown());
    }
    ASSERT_TRUE(expiring.document.check_invariants()) << seed;
    for (int round = 0; round < 2; ++round) expiring.collect({});
    ASSERT_EQ(expiring.document.cell_count(), removing.document.cell_count()) << seed;
  }
}

TEST(ExpiryOperations, every_type_comes_back_with_its_own_expiry_when_the_clock_is_repaired) {
  Replica replica;
  for (const json& operation : every_operation())
    ASSERT_TRUE(replica.apply(operation)) << operation;
  replica.expire("/sessions/s", 100);
  replica.expire("/sessions/s/m/y", 50);
  json wanted = replica.shown();
  const json spans = replica.read("/sessions/s/t", "spans");
  ASSERT_EQ(spans.size(), 3u);

  replica.at(1000);
  ASSERT_TRUE(replica.apply({{"op", "add"}, {"path", "/sessions/s/n"}}));
  ASSERT_TRUE(replica.apply({{"op", "set"}, {"path", "/sessions/s/r"}, {"value", 2}}));
  replica.collect({"b"});
  EXPECT_EQ(replica.shown().dump(), R"({"sessions":{"s":{"n":1,"r":2}}})");

  replica.at(10);
  replica.collect({"b"});
  wanted["sessions"]["s"].update({{"n", 6}, {"r", 2}});
  EXPECT_EQ(replica.shown(), wanted);
  EXPECT_EQ(replica.read("/sessions/s/t", "spans"), spans);
  EXPECT_EQ(replica.read("/sessions/s/m/y", "expiry"), 50);
  Document other(ReplicaId::from_words(3, 4));
  ASSERT_TRUE(other.join(replica.document));
  EXPECT_TRUE(other.check_invariants());
  EXPECT_EQ(next_expiry(other), next_expiry(replica.document));
}

TEST(ExpiryOperations, writes_leave_an_expiry_and_a_removal_ends_it) {
  Replica replica;
  const json put = {{"op", "put"}, {"path", "/a/b"}, {"value", 1}};
  replica.expire("/a/b", 5);
  EXPECT_FALSE(has_expiries(replica.document)) << "nothing was there";
  ASSERT_TRUE(replica.apply(put));
  replica.expire("/a/b", 100);
  ASSERT_TRUE(replica.apply(
      json::parse(R"({"op": "import", "json": {"a": {"b": {"c": 1}}}, "replace_space": true})")));
  EXPECT_EQ(replica.read("/a/b/c", "expiry"), 100);
  ASSERT_TRUE(replica.apply({{"op", "remove"}, {"path", "/a"}}));
  ASSERT_TRUE(replica.apply(put));
  EXPECT_FALSE(has_expiries(replica.document));
}

TEST_F(AdminOperations, an_expiry_that_cannot_be_is_refused) {
  expect_refused(R"([{"op": "expire", "path": "/a"}])",
                 R"("in_ms" is missing; give it or "at_ms")");
  expect_refused(R"([{"op": "expire", "path": "/", "at_ms": 1}])", "only a map entry");
  expect_refused(R"([{"op": "expire", "path": "/set:a/b", "at_ms": 1}])", "only a map entry");
  expect_refused(R"([{"op": "expire", "path": "/a", "in_ms": 1}])", "needs the current time");
  expect_refused(R"([{"op": "expire", "path": "/a", "at_ms": -1}])", "1970",
                 ErrorCode::out_of_range);
  expect_refused(R"([{"op": "remove", "path": "/rejoin.expiry"}])", "reserved for internal use");
  expect_refused(R"([{"op": "add", "path": "/a"}, {"op": "expire", "path": "/a", "at_ms": 1}, {}])",
                 "missing");
  EXPECT_FALSE(has_expiries(document_));
}

}  // namespace expiry_operations_test
}  // namespace rejoin::node
