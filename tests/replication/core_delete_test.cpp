// Deleting a space ends its state in every part of the protocol, on all members.
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds::core_delete_test {

const SpaceList spaces = {{members_space, true}, {"s", true}, {"gone", true}};

void add_members(World& world, const Adjust& adjust = {}) {
  world.check_gate = false;  // it would look into the deleted space
  world.add_mesh({"a", "b", "c"}, adjust, spaces);
  for (auto& [name, machine] : world.machines) machine.spaces.pop_back();  // for restarts
  world.run_for(std::chrono::seconds(10));
}

Status delete_at(World& world, const std::string& node) {
  Status deleted = world.core(node).delete_space("gone", "", world.now_of(node));
  world.drain(node);
  return deleted;
}

bool is_gone_everywhere(World& world) {
  return std::ranges::none_of(world.machines, [](const auto& entry) {
    const World::Machine& machine = entry.second;
    const std::vector<StoredSpace> stored = machine.disk.load();
    return machine.core->has_space("gone") ||
           std::ranges::count(stored, "gone", &StoredSpace::name) > 0;
  });
}

TEST(CoreDelete, other_spaces_continue_whatever_was_under_way) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    World world(seed);
    world.network.loss = 0.05;
    add_members(world, [](CoreOptions& options) {
      options.recent_bytes_max = 2000;
      options.chunk_bytes = 500;
    });
    // While "c" is away the others write enough to need a transfer in chunks.
    world.isolate("c");
    for (int i = 0; i < 60; ++i) {
      const std::string writer(1, static_cast<char>('a' + world.dice.below(3)));
      world.put(writer, "k" + std::to_string(i), text(world.dice, 200), i % 4 == 0 ? "s" : "gone");
    }
    world.heal();
    world.run_for(milliseconds(world.dice.below(2000)));
    world.put("c", "unwritten", Value(1), "gone");
    ASSERT_TRUE(delete_at(world, "c"));

    world.put("a", "later", Value(1), "gone");
    world.put("c", "later", Value(2));
    ASSERT_TRUE(world.converge("s"));
    world.network.loss = 0;
    world.run_for(CoreOptions().transfer_timeout + std::chrono::seconds(10));
    EXPECT_TRUE(is_gone_everywhere(world));
    world.forget_traffic();
    world.run_for(std::chrono::seconds(60));
    EXPECT_EQ(of_kind(world, "digests"), 0U) << "the summaries still differ";
    // Pieces of a message that its sender gave up belong to no space, and expire.
    EXPECT_TRUE(world.run_until([&] { return world.core("c").buffered_bytes() == 0; }));
    world.check_everything();
  }
}

TEST(CoreDelete, an_absent_member_does_not_bring_the_space_back) {
  World world(1);
  add_members(world, [](CoreOptions& options) { options.carried = {{"*"}}; });
  world.isolate("c");
  ASSERT_TRUE(delete_at(world, "a"));
  world.put("c", "offline", Value(1), "gone");
  world.run_for(std::chrono::seconds(10));
  for (const char* node : {"a", "b", "c"}) {
    world.crash(node);
    world.start(node);
  }
  ASSERT_TRUE(world.core("c").has_space("gone"));
  world.heal();
  ASSERT_TRUE(world.run_until([&] { return is_gone_everywhere(world); }));
  for (const char* node : {"a", "c"}) {
    EXPECT_EQ(world.core(node).open_space("gone", {}, world.now_of(node)).error().code,
              ErrorCode::not_found);
  }
}

TEST(CoreDelete, needs_no_reachable_member_and_spares_the_member_list) {
  World world(1);
  add_members(world, [](CoreOptions&) {});
  world.isolate("b");
  EXPECT_TRUE(delete_at(world, "a"));
  EXPECT_FALSE(world.core("a").delete_space(members_space, "", world.now_of("a")));
}

TEST(CoreDelete, a_space_refuses_writes_while_it_is_being_dropped) {
  World world(1);
  add_members(world);
  world.isolate("b");
  Core& core = world.core("a");
  const auto write = [](Transaction& t) { return t.root().reg("k").set(1); };
  ASSERT_TRUE(core.drop_space("gone", "b", world.now_of("a")));
  const Result<Committed> refused = core.transact("gone", "", "", write, world.now_of("a"));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::busy);

  core.cancel_drop("gone");
  EXPECT_TRUE(core.transact("gone", "", "", write, world.now_of("a")));
}

}  // namespace rejoin::node::worlds::core_delete_test
