// When a simulated connection ends, and which of its messages still arrive.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "network/network.h"
#include "rejoin/simulation/link_trace.h"
#include "test_endpoints.h"

namespace rejoin::simulation::connection_end_test {

// Sends 100 messages of 100 bytes at 100 bytes per second, and ends the connection after 3.5 s.
int delivered_from_slow_link(Share reordered, Share duplicated) {
  EventQueue queue;
  PrioritySchedule schedule(queue);
  Trace trace(nullptr, false, nullptr);
  Scenario scenario;
  scenario.network.delay = Range<Duration>::of(std::chrono::milliseconds(1));
  scenario.network.reorder = Range<Share>::of(reordered);
  scenario.network.duplicate = Range<Share>::of(duplicated);
  int delivered = 0;
  TestEndpoints nodes;
  nodes.on_message = [&](NodeIndex, NodeIndex, const std::string&) { ++delivered; };
  Network network(scenario, Random(1), queue, schedule, trace, nodes);
  network.begin_drip(0, 1, Traffic::on_the_wire(100));
  for (int i = 0; i < 100; ++i) network.send(0, 1, std::string(100, 'x'), "events");
  queue.after(std::chrono::milliseconds(3500), [&] { network.end_drip(0, 1); });
  while (!queue.empty()) queue.pop()();
  return delivered;
}

TEST(ConnectionEnd, messages_that_were_still_queued_at_the_sender_are_lost) {
  const Share none{0};
  const Share all{Share::whole};
  EXPECT_EQ(delivered_from_slow_link(none, none), 3);
  EXPECT_EQ(delivered_from_slow_link(all, none), 3);
  EXPECT_EQ(delivered_from_slow_link(none, all), 6);
}

// Sends one message. Empty if it is lost because its connection has timed out.
std::optional<Duration> arrival(const Scenario& scenario, std::uint64_t seed) {
  EventQueue queue;
  PrioritySchedule schedule(queue);
  Trace trace(nullptr, false, nullptr);
  std::optional<Duration> arrived;
  TestEndpoints nodes;
  nodes.on_message = [&](NodeIndex, NodeIndex, const std::string&) { arrived = queue.now(); };
  Network network(scenario, Random(seed), queue, schedule, trace, nodes);
  network.send(0, 1, "x", "events");
  while (!queue.empty()) queue.pop()();
  EXPECT_EQ(network.counters().reconnected, arrived ? 0U : 1U);
  return arrived;
}

TEST(ConnectionEnd, a_message_that_is_over_8_seconds_late_ends_it) {
  Scenario scenario;
  scenario.network.delay = Range<Duration>::of(std::chrono::seconds(1));
  scenario.network.slow = Range<Share>::of(Share{Share::whole});
  int timeouts = 0;
  Duration latest{0};
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    const auto arrived = arrival(scenario, seed);
    timeouts += arrived ? 0 : 1;
    latest = std::max(latest, arrived.value_or(latest));
  }
  EXPECT_GT(timeouts, 0);
  EXPECT_GT(latest, std::chrono::seconds(8));
  EXPECT_LE(latest, std::chrono::seconds(9));
}

TEST(ConnectionEnd, a_gap_of_over_8_seconds_in_a_recording_ends_it) {
  const auto arrives_after_gap = [](const std::string& milliseconds) {
    Scenario scenario;
    LinkOptions& link = scenario.network.links.emplace_back();
    link.nodes = {scenario.nodes[0], scenario.nodes[1]};
    link.up.content = std::make_shared<LinkTrace>(LinkTrace::parse(milliseconds, "gap").value());
    return arrival(scenario, 1).has_value();
  };
  EXPECT_TRUE(arrives_after_gap("7000\n"));
  EXPECT_FALSE(arrives_after_gap("9000\n"));
}

}  // namespace rejoin::simulation::connection_end_test
