// Scenarios with a [fleet].
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "rejoin/simulation/run.h"

namespace rejoin::simulation::fleet_test {

using std::chrono::hours;

std::string problem_of(const std::string& text) {
  const Result<Scenario> scenario = Scenario::from_toml(text);
  return scenario ? "" : scenario.error().message;
}

// The week of 2,000 devices, with fewer of them.
Scenario week_of(int devices) {
  Scenario scenario = find_scenario("week_of_2000").value();
  scenario.nodes.resize(2 + static_cast<std::size_t>(devices));
  return scenario;
}

RunResult run_to_the_end(const Scenario& scenario) {
  RunResult result = run(scenario, {.seed = 1});
  EXPECT_TRUE(result.ok) << result.failure;
  return result;
}

TEST(Fleet, names_its_nodes_and_is_written_as_it_was_read) {
  const Scenario small =
      Scenario::from_toml("[fleet]\nhubs = 1\nsites = 2\nmisbehaving = 1").value();
  EXPECT_EQ(small.nodes, (std::vector<std::string>{"hub-1", "shop-1-1", "rogue-1-1", "shop-2-1"}));
  for (const char* name : {"absent_devices", "absent_leaves", "rogue_device", "week_of_2000"}) {
    const Scenario scenario = find_scenario(name).value();
    EXPECT_TRUE(Scenario::from_toml(scenario.to_toml(), scenario.source).value() == scenario);
  }
}

TEST(Fleet, an_impossible_one_is_refused) {
  EXPECT_EQ(problem_of("[fleet]\nhubs = 0"), "fleet: expected at least one hub and one device");
  EXPECT_EQ(problem_of("[fleet]\nsites = 10000"),
            "fleet.sites: expected at most 10000 nodes in total");
  EXPECT_EQ(problem_of("[fleet]\nrules = false\nmisbehaving = 1"),
            "fleet: a misbehaving device requires rules");
  EXPECT_TRUE(problem_of("nodes = 3\n[fleet]").starts_with("fleet: \"n1\" is not named like"));
  EXPECT_TRUE(problem_of("topology = \"ring\"\n[fleet]").starts_with("fleet: cannot be combined"));
}

TEST(Fleet, a_run_fails_if_the_hubs_keep_waiting_for_absent_devices) {
  Scenario scenario = find_scenario("absent_devices").value();
  scenario.fleet = {.absent = percent(100), .absent_for = Range<Duration>::of(hours(1))};
  scenario.core["member_away_after"] = Range<std::uint64_t>::of(Duration(hours(1)).count());
  EXPECT_EQ(run(scenario, {.seed = 1}).promise, Promise::rest);
}

TEST(Fleet, hubs_keep_removals_for_a_device_that_is_not_stale_yet) {
  const Result<Scenario> scenario = Scenario::from_toml(R"(
    duration = "20s"
    converge_within = "180s"
    [fleet]
    hubs = 2
    sites = 3
    shared_writes = true
    write_every = "100ms"
    absent = 1.0
    absent_for = ["6s", "8s"]
    cut_off = 1.0
    [core]
    member_away_after = "20s"
    forget_after = "100ms"
  )");
  ASSERT_TRUE(scenario.ok()) << scenario.error().to_string();
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    EXPECT_EQ(run(*scenario, {.seed = seed}).failure, "") << seed;
  }
}

TEST(Fleet, an_idle_device_sends_no_more_in_a_larger_fleet) {
  // One hub, and the difference of two durations, leave only the devices' idle traffic.
  const auto bytes_per_device_and_day = [](int devices) {
    Scenario scenario = week_of(devices);
    scenario.nodes.erase(scenario.nodes.begin());
    scenario.fleet = {.write_every = {}};
    scenario.duration = hours(72);
    const std::uint64_t first = run_to_the_end(scenario).bytes;
    scenario.duration += hours(24);
    return static_cast<double>(run_to_the_end(scenario).bytes - first) / devices;
  };
  const double alone = bytes_per_device_and_day(1);
  EXPECT_GT(alone, 0);
  EXPECT_LT(bytes_per_device_and_day(100), 1.2 * alone);
}

}  // namespace rejoin::simulation::fleet_test
