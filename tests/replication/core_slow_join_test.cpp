// Joining an overlay over links on which a connection takes many seconds to open.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "core_world.h"

namespace rejoin::node::worlds {
namespace core_slow_join_test {

using std::chrono::seconds;
using ::testing::ElementsAre;

// The messages of "leaf" pass only once its connection is open. Hubs are connected at once.
class CoreSlowJoin : public ::testing::Test {
 protected:
  CoreSlowJoin() {
    w.check_gate = false;
    w.network.in_order = true;
    w.tap = [this](const std::string& from, const Send& send) {
      return (from != "leaf" && send.to != "leaf") || is_open(from == "leaf" ? send.to : from);
    };
  }

  void add(const std::string& name, const std::vector<std::string>& seeds) {
    const auto adjust = [&](CoreOptions& options) {
      options.overlay = OverlayOptions{};
      options.overlay->leaf = name == "leaf";
      options.overlay->endpoint = name == "leaf" ? "" : "wss://" + name;
      options.exchange_interval = defaults::exchange_interval;
      options.peer_timeout = defaults::peer_timeout;
    };
    w.add(name, seeds, adjust, {{"s", true}, {members_space, true}});
  }

  // As for wss:// through a proxy.
  void slow_down() {
    w.network.latency_min = w.network.latency_max = seconds(1);
    connect_time = seconds(20);
  }

  bool is_open(const std::string& hub) {
    for (const Dial& dial : std::exchange(w.machine("leaf").dials, {})) {
      const auto open = connections.find(dial.peer);
      if (dial.hang_up) {
        connections.erase(dial.peer);
      } else if (open == connections.end() || open->second.endpoint != dial.endpoint) {
        connections[dial.peer] = {dial.endpoint, w.now + connect_time};
      }
    }
    const auto found = connections.find(hub);
    return found != connections.end() && found->second.opens_at <= w.now &&
           found->second.endpoint != dead_endpoint;
  }

  bool has_neighbours_within(std::size_t count, seconds limit) {
    return w.run_until([&] { return w.core("leaf").neighbours().size() == count; }, limit);
  }

  struct Connection {
    std::string endpoint;
    microseconds opens_at;
  };
  World w{1};
  microseconds connect_time{0};
  std::optional<std::string> dead_endpoint;
  std::map<std::string, Connection> connections;
};

TEST_F(CoreSlowJoin, the_first_connection_is_kept_until_it_opens) {
  slow_down();
  add("a", {});
  add("leaf", {"a"});
  EXPECT_TRUE(has_neighbours_within(1, seconds(26)));
}

TEST_F(CoreSlowJoin, a_node_on_a_slow_link_does_not_suspect_the_members_that_it_dials) {
  add("a", {});
  add("b", {"a"});
  w.run_for(seconds(5));
  slow_down();
  add("leaf", {"a"});
  ASSERT_TRUE(has_neighbours_within(2, seconds(70)));
  EXPECT_EQ(
      std::ranges::count(w.machine("leaf").notices, Notice::Kind::member_suspected, &Notice::kind),
      0);
}

TEST_F(CoreSlowJoin, a_silent_member_does_not_delay_the_next_one) {
  add("a", {});
  add("b", {"a"});
  add("leaf", {"a"});
  ASSERT_TRUE(has_neighbours_within(2, seconds(10)));
  w.run_for(seconds(2));
  for (const std::string silent : {"a", "b"}) {
    w.crash("leaf");
    w.heal();
    w.cut("leaf", silent);
    if (auto& overlay = w.machine("leaf").options.overlay) overlay->neighbours = 1;
    w.start("leaf");
    ASSERT_TRUE(has_neighbours_within(1, seconds(3))) << silent;
    EXPECT_THAT(w.core("leaf").neighbours(), ElementsAre(silent == "a" ? "b" : "a"));
  }
}

TEST_F(CoreSlowJoin, a_hub_is_reached_at_whichever_of_its_two_endpoints_works) {
  add("a", {});
  add("leaf", {"a"});
  ASSERT_TRUE(has_neighbours_within(1, seconds(10)));
  w.run_for(seconds(2));
  slow_down();
  for (const std::string dead : {"", "wss://a"}) {
    w.crash("leaf");
    w.machine("leaf").dials.clear();
    connections.clear();
    dead_endpoint = dead;
    w.start("leaf");
    EXPECT_TRUE(has_neighbours_within(1, seconds(180))) << dead;
  }
}

}  // namespace core_slow_join_test
}  // namespace rejoin::node::worlds
