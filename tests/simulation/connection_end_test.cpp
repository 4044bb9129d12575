// Which messages still arrive after their connection has ended.
#include <gtest/gtest.h>

#include <string>

#include "network/network.h"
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

}  // namespace rejoin::simulation::connection_end_test
