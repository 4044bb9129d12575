// A removal keeps the TTL of what survives it.
#include <gtest/gtest.h>

#include "fleet_cluster.h"
#include "rejoin/crdt/expiry.h"

namespace rejoin::node::worlds::core_removed_ttl_test {

class CoreRemovedTtl : public FleetCluster {
 protected:
  void start_members() {
    add("a", {"b"}, [](CoreOptions&) {});
    add("b", {"a"}, [](CoreOptions&) {});
    w.run_for(seconds(5));
  }

  void increment(const std::string& name, bool with_ttl = false) {
    w.write(name, [&](Transaction& t) -> Status {
      REJOIN_TRY(t.root().map("users").counter("ann").add(1));
      return with_ttl ? expire_after(t, Path().map("users").map("ann"), minutes(30)) : Status();
    });
  }
  void remove(const std::string& name) {
    w.write(name,
            [](Transaction& t) { return t.root().map("users").remove("ann", Type::counter); });
  }
  std::optional<WallTime> deadline_at(const std::string& name) {
    return expiry_of(w.document(name).root().map("users").counter("ann"));
  }
  // Returns the deadline.
  std::optional<WallTime> share_entry_and_partition() {
    increment("a", true);
    EXPECT_TRUE(w.converge());
    w.isolate("a");
    return deadline_at("a");
  }
  void heal_and_collect() {
    w.heal();
    EXPECT_TRUE(w.converge());
    w.run_for(seconds(20));
    EXPECT_FALSE(has_due_expiries(w.document("a")));
  }
};

TEST_F(CoreRemovedTtl, what_survives_a_removal_keeps_its_deadline) {
  start_members();
  const auto deadline = share_entry_and_partition();
  ASSERT_TRUE(deadline);
  increment("a");
  remove("b");
  w.run_for(seconds(20));
  heal_and_collect();
  EXPECT_EQ(w.document("b").root().map("users").counter("ann").value(), 1);
  EXPECT_EQ(deadline_at("a"), deadline);
  EXPECT_EQ(deadline_at("b"), deadline);
}

TEST_F(CoreRemovedTtl, so_does_what_survives_the_removal_of_an_ancestor) {
  start_members();
  const auto deadline = share_entry_and_partition();
  increment("a");
  w.write("b", [](Transaction& t) { return t.root().remove("users", Type::map); });
  heal_and_collect();
  EXPECT_EQ(deadline_at("b"), deadline);
}

TEST_F(CoreRemovedTtl, a_write_after_the_removal_has_no_ttl) {
  start_members();
  share_entry_and_partition();
  remove("b");
  increment("b");
  EXPECT_EQ(deadline_at("b"), std::nullopt);
  heal_and_collect();
  EXPECT_EQ(deadline_at("a"), std::nullopt);
}

TEST_F(CoreRemovedTtl, the_ttl_is_collected_long_before_its_deadline_if_nothing_survives) {
  start_members();
  share_entry_and_partition();
  remove("b");
  heal_and_collect();
  EXPECT_FALSE(has_expiries(w.document("a")));
  EXPECT_FALSE(has_expiries(w.document("b")));
}

}  // namespace rejoin::node::worlds::core_removed_ttl_test
