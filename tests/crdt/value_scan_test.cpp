#include "rejoin/crdt/value_scan.h"

#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>

#include "rejoin/crdt/expiry.h"

namespace rejoin::value_scan_test {

void write(Document& document, const std::function<Status(MapRef, Transaction&)>& change) {
  Transaction transaction = document.begin({});
  ASSERT_TRUE(change(transaction.root(), transaction).ok());
  transaction.commit();
}

void put(Document& document, const Path& map, const std::string& name, const std::string& text) {
  write(document, [&](MapRef root, Transaction&) { return root.at(map).reg(name).set(text); });
}

std::set<std::string> scan_all(const Document& document, ValueScan scan = ValueScan()) {
  std::set<std::string> seen;
  while (!scan.is_done()) scan.step(document, [&](std::string_view text) { seen.emplace(text); });
  return seen;
}

TEST(ValueScan, finds_what_reads_do_not_show_but_nothing_that_was_removed) {
  using std::chrono::milliseconds;
  Document here(ReplicaId::from_words(1, 1));
  Document there(ReplicaId::from_words(2, 2));
  put(here, Path(), "both", "ours");
  put(there, Path(), "both", "theirs");
  ASSERT_TRUE(here.join(there.whole()).ok());
  put(here, Path().map("old"), "a", "expired");
  put(here, Path().map("skipped"), "a", "unwanted");
  put(here, Path(), "gone", "removed");
  write(here, [](MapRef root, Transaction& transaction) {
    EXPECT_TRUE(root.text("text").insert(0, "in  pieces").ok());
    EXPECT_TRUE(root.text("text").insert(3, "two").ok());
    EXPECT_TRUE(root.list("list").insert(0, Value::bytes("listed")).ok());
    EXPECT_TRUE(root.set("set").add(Value("element")).ok());
    EXPECT_TRUE(root.remove("gone", Type::reg).ok());
    return expire_at(transaction, Path().map("old"), WallTime(milliseconds(5)));
  });
  set_time(here, WallTime(milliseconds(10)));

  const std::set<std::string> seen = scan_all(here, ValueScan({}, "skipped"));
  for (const char* text : {"ours", "theirs", "expired", "in two pieces", "listed", "element"}) {
    EXPECT_TRUE(seen.contains(text)) << text;
  }
  EXPECT_FALSE(seen.contains("removed") || seen.contains("gone") || seen.contains("unwanted"));
}

TEST(ValueScan, a_large_map_takes_many_steps_and_may_change_between_them) {
  constexpr int children = 5000;
  Document document(ReplicaId::from_words(1, 1));
  const Path large = Path().map("large");
  for (int i = 0; i < children; ++i)
    put(document, large, std::to_string(i), "v" + std::to_string(i));

  int steps = 0;
  std::multiset<std::string> seen;
  for (ValueScan scan; !scan.is_done(); ++steps) {
    scan.step(document, [&](std::string_view text) { seen.emplace(text); });
    put(document, large, std::to_string(steps) + " later", "new");
  }
  EXPECT_GT(steps, 8);
  for (int i = 0; i < children; ++i) ASSERT_EQ(seen.count("v" + std::to_string(i)), 1U) << i;
}

}  // namespace rejoin::value_scan_test
