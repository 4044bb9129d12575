// Correct runs that come close to violating an invariant, and that the simulator must accept.
#include <gtest/gtest.h>

#include <string>

#include "rejoin/simulation/coverage.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation::false_alarms_test {

// Even the rarest of these states is reached by about one seed in 20.
constexpr std::uint64_t seeds_max = 400;

// Runs seeds until one reaches the states that the scenario `expects`. All of them must pass.
void expect_accepted(const std::string& toml) {
  const Result<Scenario> scenario = Scenario::from_toml(toml);
  ASSERT_TRUE(scenario.ok()) << scenario.error().to_string();
  ASSERT_FALSE(scenario->expects.empty());
  for (std::uint64_t seed = 1; seed <= seeds_max; ++seed) {
    const RunResult result = run(*scenario, {.seed = seed});
    ASSERT_TRUE(result.ok) << "seed " << seed << ": " << result.failure;
    if (missed(*scenario, result).empty()) return;
  }
  FAIL() << "no seed has reached " << ::testing::PrintToString(scenario->expects);
}

// The idle check listens for ten exchange intervals, so its second attempt ends at the deadline.
TEST(FalseAlarms, an_idle_node_may_answer_a_message_that_a_fault_has_delayed) {
  expect_accepted(R"(
    expects = ["idle checks extended"]
    nodes = 3
    duration = "20s"
    converge_within = "400s"
    buggify = false
    [core]
    exchange_interval = "20s"
    peer_timeout = "60s"
    forget_after = "1s"
    [network]
    delay = "500ms"
    slow = 0.5
    slow_alpha = 1.01
    reorder = 1.0
    duplicate = 0.5
    [workload]
    think = "50ms"
    types = ["counter"]
    removal = 0.0
    expiry = false
  )");
}

// A store finds damage when it makes a snapshot, and `failing_calls` makes snapshots frequent.
TEST(FalseAlarms, a_bit_flip_found_after_the_heal_may_cost_unreplicated_writes) {
  expect_accepted(R"(
    expects = ["losses after the heal"]
    nodes = 2
    duration = "3s"
    converge_within = "120s"
    buggify = false
    [core]
    checkpoint_log_bytes = 256
    forget_after = "60s"
    [disk]
    store = "sqlite"
    sync = "800ms"
    failing_calls = 0.01
    [network]
    delay = "500ms"
    [workload]
    think = "20ms"
    move = 0.0
    expiry = false
    [[random_fault]]
    kind = "bit_flip"
    every = "100ms"
  )");
}

// "slow" overwrites a part of a transaction of "fast", which has won against one of "apart".
TEST(FalseAlarms, a_backdated_write_may_expose_the_loser_of_two_transactions) {
  expect_accepted(R"(
    expects = ["winners displaced"]
    nodes = ["fast", "slow", "apart"]
    duration = "2s"
    buggify = false
    [workload]
    clients = 6
    think = "200ms"
    move = 0.0
    writes = 20
    keys = 1
    types = ["register"]
    removal = 0.0
    expiry = false
    [[fault]]
    kind = "clock_jump"
    at = "0s"
    jump = "1h"
    nodes = ["fast"]
    [[fault]]
    kind = "clock_jump"
    at = "0s"
    jump = "-1h"
    nodes = ["slow"]
    [[fault]]
    kind = "partition"
    at = "1s"
    lasts = "1s"
    nodes = ["apart"]
  )");
}

}  // namespace rejoin::simulation::false_alarms_test
