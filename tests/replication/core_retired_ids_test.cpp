// Replica ids leave all clocks of a line of nodes, whenever a node restarts or takes a new id.
#include <gtest/gtest.h>

#include <string>

#include "text_cluster.h"

namespace rejoin::node::worlds::core_retired_ids_test {

class CoreRetiredIds : public TextCluster {
 protected:
  // Returns the id that b has written under.
  ReplicaId let_all_write_and_restart_b() {
    start_line();
    for (const char* name : {"a", "b", "c"}) w.put(name, name, 1);
    EXPECT_TRUE(w.converge());
    w.run_for(seconds(1));
    restart("b");
    return w.document("b").self();
  }
  bool has_retired(const std::string& name, const ReplicaId& id) {
    return w.document(name).retired().get(id) != 0;
  }
  bool all_retire(const ReplicaId& id) {
    return w.run_until(
        [&] { return has_retired("a", id) && has_retired("b", id) && has_retired("c", id); });
  }
};

TEST_F(CoreRetiredIds, a_restarted_node_learns_of_ids_that_its_neighbour_has_retired) {
  const ReplicaId former = let_all_write_and_restart_b();
  w.machine("c").options.forget_after = hours(24);  // it does not retire the id by itself
  restart("c");
  w.put("b", "under a new id", 1);
  w.tap = [&](const std::string&, const Send& send) {
    return send.to != "c" || !has_retired("b", former);
  };
  ASSERT_TRUE(w.run_until([&] { return has_retired("b", former); }, hours(1)));
  w.run_for(seconds(1));
  ASSERT_FALSE(has_retired("c", former));

  restart("c");
  w.tap = {};
  EXPECT_TRUE(all_retire(former));
}

TEST_F(CoreRetiredIds, an_id_is_retired_although_the_last_round_found_it_in_use) {
  const ReplicaId former = let_all_write_and_restart_b();
  erase_middle();
  ASSERT_TRUE(all_forget());
  w.run_for(minutes(2));
  ASSERT_EQ(w.document("b").self(), former);

  w.put("b", "under a new id", 1);
  ASSERT_NE(w.document("b").self(), former);
  EXPECT_TRUE(all_retire(former));
}

}  // namespace rejoin::node::worlds::core_retired_ids_test
