// Closing a space ends its state in every part of the protocol.
#include <gtest/gtest.h>

#include <algorithm>

#include "core_world.h"

namespace rejoin::node::worlds::core_close_test {

const SpaceList two_spaces = {{"s", true}, {"gone", true}};

// Returns false if writes of the space are still waiting for the disk.
bool try_close(World& world, const std::string& node) {
  const Status closed = world.core(node).close_space("gone", world.now_of(node));
  EXPECT_TRUE(closed.ok() || closed.error().code == ErrorCode::busy);
  if (closed) std::erase(world.machine(node).spaces, two_spaces.back());
  world.drain(node);
  return closed.ok();
}

bool knows_that_c_lacks_it(World& world) {
  const std::vector<PeerStatus> peers = world.core("a").status("gone", world.now_of("a")).peers;
  return std::ranges::any_of(peers, [](const auto& it) { return it.name == "c" && !it.carries; });
}

TEST(CoreClose, other_spaces_and_nodes_continue_whatever_was_under_way) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    World world(seed);
    world.check_gate = false;  // it would look into the closed space
    world.network.loss = 0.05;
    const auto small_buffers = [](CoreOptions& options) {
      options.recent_bytes_max = 2000;
      options.chunk_bytes = 500;
    };
    world.add_mesh({"a", "b", "c"}, small_buffers, two_spaces);
    world.run_for(milliseconds(500));
    // While "c" is away the others write enough to need a transfer in chunks.
    world.isolate("c");
    for (int i = 0; i < 60; ++i) {
      const std::string writer(1, static_cast<char>('a' + world.dice.below(3)));
      world.put(writer, "k" + std::to_string(i), text(world.dice, 200), i % 4 == 0 ? "s" : "gone");
    }
    world.heal();
    world.run_for(milliseconds(world.dice.below(2000)));
    ASSERT_TRUE(world.run_until(
        [&] { return !world.core("c").has_space("gone") || try_close(world, "c"); }));

    world.put("a", "later", Value(1), "gone");
    world.put("c", "later", Value(2));
    ASSERT_TRUE(world.converge("s"));
    ASSERT_TRUE(world.run_until([&] {
      return knows_that_c_lacks_it(world) &&
             world.document("a", "gone").hash() == world.document("b", "gone").hash();
    }));
    // A peer retries a transfer that it had begun until its timeout, and "c" declines each time.
    world.network.loss = 0;
    world.run_for(CoreOptions().transfer_timeout + std::chrono::seconds(10));
    world.forget_traffic();
    world.run_for(std::chrono::seconds(60));
    EXPECT_EQ(of_kind(world, "digests"), 0U) << "the summaries still differ";
    // Pieces of a message that its sender gave up belong to no space, and expire.
    EXPECT_TRUE(world.run_until([&] { return world.core("c").buffered_bytes() == 0; }));
    EXPECT_TRUE(world.core("c").check_invariants().ok());
  }
}

TEST(CoreClose, waits_for_the_disk_and_is_final_for_the_process) {
  World world(1);
  world.check_gate = false;
  world.add("a", {}, {}, two_spaces);
  world.put("a", "k", Value(1), "gone");
  EXPECT_FALSE(try_close(world, "a"));
  world.run_for(milliseconds(100));
  EXPECT_TRUE(try_close(world, "a"));

  Core& core = world.core("a");
  EXPECT_FALSE(core.has_space("gone"));
  EXPECT_EQ(core.close_space("gone", world.now_of("a")).error().code, ErrorCode::not_found);
  EXPECT_EQ(core.open_space("gone", {}, world.now_of("a")).error().code, ErrorCode::closed);
}

}  // namespace rejoin::node::worlds::core_close_test
