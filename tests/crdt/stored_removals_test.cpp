// Subtree removals that a peer has not seen take no memory in a paged document.
#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "small_site.h"

namespace rejoin::stored_removals_test {

constexpr int sessions = 3000;

class StoredRemovals : public testing::Test {
 protected:
  static void for_sessions(SmallSite& site, int first, int end,
                           const std::function<Status(MapRef, const std::string&)>& write) {
    for (int part = first; part < end; part += 50) {
      site.step([&](MapRef root) {
        for (int i = part; i < part + 50; ++i)
          ASSERT_TRUE(write(root.map("sessions"), std::to_string(i)));
      });
    }
  }
  void SetUp() override {
    for_sessions(a, 0, sessions, [](MapRef map, const std::string& name) {
      return map.map(name).list("turns").push("hello");
    });
    b.merge(a, false);
  }
  void remove(int first, int end) {
    for_sessions(a, first, end,
                 [](MapRef map, const std::string& name) { return map.remove(name, Type::map); });
  }

  SmallSite a{1};
  SmallSite b{2};
};

TEST_F(StoredRemovals, stay_on_disk_until_they_are_collected) {
  remove(0, sessions);
  a.restart();
  EXPECT_LT(a.header.size(), 3000U);
  EXPECT_LT(resident_bytes(a.document), 50'000U);
  EXPECT_TRUE(a.document.remembers_removals());
  a.collect();
  for (const auto& [key, bytes] : a.disk->cells) EXPECT_FALSE(has_removals(bytes));
  EXPECT_LT(a.peak, SmallSite::memory_max);
}

TEST_F(StoredRemovals, reach_a_peer_in_a_partial_copy_and_are_passed_on) {
  SmallSite c(3);
  c.merge(a, false);
  remove(50, sessions);
  b.step(
      [](MapRef root) { ASSERT_TRUE(root.map("sessions").map("99").list("turns").push("new")); });
  b.merge(a);
  c.merge(b);
  a.merge(c);
  for (SmallSite* site : {&a, &b, &c}) {
    EXPECT_EQ(site->document.hash(), a.document.hash());
    EXPECT_EQ(site->document.cell_count(), 51U);
    EXPECT_LT(site->peak, SmallSite::memory_max);
    EXPECT_LT(resident_bytes(site->document), 50'000U);
  }
}

TEST_F(StoredRemovals, reach_a_peer_in_a_delta) {
  remove(0, 100);
  const Delta delta = a.document.delta_since(b.document.clock());
  EXPECT_EQ(delta.scope, Delta::Scope::since);
  ASSERT_TRUE(b.document.join(delta));
  EXPECT_EQ(b.document.hash(), a.document.hash());
}

// The peer may hold entries of an id that the remover had retired, and left out of its clock.
TEST_F(StoredRemovals, rule_out_a_delta_even_when_they_are_evicted) {
  remove(0, 50);  // these fill the header
  ASSERT_TRUE(b.document.join(a.document.delta_since(b.document.clock())));
  b.step([](MapRef root) { ASSERT_TRUE(root.reg("of b").set(1)); });
  remove(50, 100);
  EXPECT_EQ(backlog_bytes(a.document, b.document.clock(), 100'000), total_bytes(a.document));
  a.rest();
  a.cache->load_bytes_max = SIZE_MAX;
  EXPECT_EQ(a.document.delta_since(b.document.clock()).scope, Delta::Scope::whole);
}

TEST_F(StoredRemovals, of_one_list_do_not_make_its_cell_grow) {
  const auto refill = [&](int times) {
    for (int i = 0; i < times; ++i) {
      a.step([](MapRef root) {
        ASSERT_TRUE(root.remove("list", Type::list));
        ASSERT_TRUE(root.list("list").push("new"));
      });
    }
    return a.disk->cells.lower_bound(std::string(1, static_cast<char>(Type::list)))->second.size();
  };
  const std::size_t early = refill(300);
  EXPECT_LT(refill(3000), early + 2000);
}

}  // namespace rejoin::stored_removals_test
