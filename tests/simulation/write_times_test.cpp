// Which timestamps the simulator accepts from a node whose wall clock jumps.
#include "check/write_times.h"

#include <gtest/gtest.h>

namespace rejoin::simulation::write_times_test {

constexpr std::uint64_t start = 1'000'000;
constexpr std::uint64_t tolerance = 60'000;

class Timestamps : public ::testing::Test {
 protected:
  bool accepts(std::uint64_t millis) const {
    return !times.check(HybridTime::from_millis(millis), wall);
  }
  void write(std::uint64_t millis) {
    ASSERT_TRUE(accepts(millis));
    times.note_write(HybridTime::from_millis(millis), wall);
  }
  void jump_back(std::uint64_t millis) {
    const WriteTimes::Wall before = wall;
    wall.now -= millis;
    times.note_jump(before, wall);
  }

  WriteTimes times;
  WriteTimes::Wall wall{start, tolerance};
};

TEST_F(Timestamps, must_increase_after_a_jump_within_the_tolerance) {
  write(start);
  jump_back(tolerance);
  EXPECT_FALSE(accepts(wall.now));
  EXPECT_FALSE(accepts(start));
  EXPECT_TRUE(accepts(start + 1));
}

TEST_F(Timestamps, may_restart_once_after_a_jump_just_beyond_the_tolerance) {
  write(start);
  jump_back(tolerance + 1'000);
  wall.now += 1'300;  // the last write is within the tolerance again
  write(wall.now);
  EXPECT_FALSE(accepts(wall.now - 1));
}

TEST_F(Timestamps, may_restart_if_the_last_write_was_far_ahead_when_it_was_made) {
  write(start);
  jump_back(2 * tolerance);
  write(start + 1);  // the node has not reset its hybrid clock yet
  wall.now += tolerance + 1'000;
  EXPECT_TRUE(accepts(wall.now));
}

TEST_F(Timestamps, may_restart_if_the_node_reports_a_reset_from_far_ahead) {
  write(start);
  wall.now += tolerance;
  jump_back(tolerance + 1'000);
  EXPECT_FALSE(accepts(wall.now));
  times.note_reset(wall);
  EXPECT_TRUE(accepts(wall.now));
}

TEST_F(Timestamps, may_lead_the_latest_wall_time_by_the_tolerance) {
  jump_back(10'000);
  EXPECT_TRUE(accepts(start + tolerance));
  EXPECT_FALSE(accepts(start + tolerance + 2));
}

TEST_F(Timestamps, may_keep_the_lead_that_an_earlier_configuration_allowed) {
  times.note_config_change(wall);
  wall.ahead_max = 1'000;
  EXPECT_TRUE(accepts(start + tolerance));
  EXPECT_FALSE(accepts(start + tolerance + 2));
}

TEST_F(Timestamps, may_keep_the_lead_that_the_source_of_a_copied_disk_allowed) {
  const WriteTimes::Bounds of_source = WriteTimes().bounds(wall);
  wall.ahead_max = 1'000;
  EXPECT_FALSE(accepts(start + tolerance));
  times.adopt(of_source);
  EXPECT_TRUE(accepts(start + tolerance));
  EXPECT_FALSE(accepts(start + tolerance + 2));
}

}  // namespace rejoin::simulation::write_times_test
