// Every file in regressions/ is one run that once broke a promise, shrunk (rejoin sim shrink). It
// passes now; one whose bug is known and not yet mended says so with `breaks`. Who changes what a
// seed draws raises replay_format, and shrinks anew what still fails.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "rejoin/simulation/run.h"

namespace rejoin::simulation {
namespace regression_test {

std::vector<std::string> regressions() {
  std::vector<std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator("tests/simulation/regressions")) {
    paths.push_back(entry.path().string());
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

class Regression : public ::testing::TestWithParam<std::string> {};

TEST_P(Regression, runs_as_its_file_says) {
  const auto scenario = Scenario::from_toml_file(GetParam());
  ASSERT_TRUE(scenario.ok()) << scenario.error().to_string();
  ASSERT_TRUE(scenario->seed.has_value()) << GetParam() << " carries no seed";
  ASSERT_EQ(scenario->format, replay_format) << "shrink it again against its mutant";
  RunOptions options;
  options.seed = *scenario->seed;
  const RunResult result = run(*scenario, options);
  const std::string again = "\nagain: rejoin sim replay " + GetParam();
  if (!scenario->breaks) {
    EXPECT_TRUE(result.ok) << result.failure << again;
    return;
  }
  const std::string stated(to_string(*scenario->breaks));
  ASSERT_FALSE(result.ok) << "it no longer breaks \"" << stated
                          << "\": take the line `breaks` out of the file if the bug is mended, or "
                             "shrink a new one if the simulator draws otherwise now"
                          << again;
  EXPECT_EQ(to_string(*result.promise), stated) << result.failure << again;
}

INSTANTIATE_TEST_SUITE_P(Files, Regression, ::testing::ValuesIn(regressions()),
                         [](const auto& file) {
                           return std::filesystem::path(file.param).stem().string();
                         });

TEST(Checks, a_disk_keeps_the_times_that_an_earlier_configuration_allowed) {
  EXPECT_EQ(run(find_scenario("everything").value(), {.seed = 165887537}).failure, "");
}

TEST(Checks, an_idle_node_may_answer_a_message_that_a_fault_has_delayed) {
  EXPECT_EQ(run(find_scenario("lossy_mesh").value(), {.seed = 165887630}).failure, "");
}

TEST(Checks, a_bit_flip_found_after_the_heal_may_cost_unreplicated_writes) {
  EXPECT_EQ(run(find_scenario("disk_faults").value(), {.seed = 218919392}).failure, "");
}

TEST(Checks, a_clock_that_was_far_ahead_at_the_last_write_may_have_been_reset) {
  EXPECT_EQ(run(find_scenario("overlay").value(), {.seed = 218919656}).failure, "");
}

TEST(Checks, an_absent_member_may_insert_into_a_removed_text) {
  EXPECT_EQ(run(find_scenario("edge_link").value(), {.seed = 592172167}).failure, "");
}

TEST(Checks, garbage_is_collected_soon_after_a_slow_link_recovers) {
  EXPECT_EQ(run(find_scenario("slow_drip").value(), {.seed = 738171340}).failure, "");
}

TEST(Checks, an_indirect_member_may_insert_into_a_removed_text) {
  EXPECT_EQ(run(find_scenario("distant_removals").value(), {.seed = 14}).failure, "");
}

TEST(Checks, a_late_member_may_insert_between_two_collected_blocks) {
  EXPECT_EQ(run(find_scenario("distant_removals").value(), {.seed = 243}).failure, "");
}

TEST(Checks, timestamps_increase_when_a_clock_is_set_back_to_an_old_event) {
  EXPECT_EQ(run(find_scenario("overlay").value(), {.seed = 270930621}).failure, "");
}

TEST(Checks, timestamps_increase_when_two_tolerated_skews_add_up) {
  EXPECT_EQ(run(find_scenario("overlay").value(), {.seed = 795034357}).failure, "");
}

TEST(Checks, a_backdated_write_may_expose_the_loser_of_two_transactions) {
  EXPECT_EQ(run(find_scenario("clock_skew").value(), {.seed = 930958985}).failure, "");
}

TEST(Checks, a_lost_attachment_is_not_requested_from_flapping_peers) {
  EXPECT_EQ(run(find_scenario("attachments_relayed").value(), {.seed = 930959059}).failure, "");
  EXPECT_EQ(run(find_scenario("attachments_relayed").value(), {.seed = 930959061}).failure, "");
}

TEST(Checks, a_neighbour_may_leave_while_its_copy_is_written) {
  EXPECT_EQ(run(find_scenario("overlay").value(), {.seed = 270930654}).failure, "");
}

TEST(Checks, a_small_write_overtakes_a_transfer_that_starts_with_its_link) {
  EXPECT_EQ(run(find_scenario("thin_links").value(), {.seed = 134142756}).failure, "");
}

}  // namespace regression_test
}  // namespace rejoin::simulation
