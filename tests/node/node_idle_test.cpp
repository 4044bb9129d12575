// Real nodes whose link is idle for an hour, unless something wakes it.
#include <gtest/gtest.h>

#include "metric_samples.h"
#include "nodes.h"
#include "thin_link.h"

namespace rejoin::node {
namespace node_idle_test {

// The shop dials the hub.
class NodeIdle : public ::testing::Test {
 protected:
  static Node open(const std::string& name, const std::map<std::string, std::string>& peers) {
    NodeOptions options = quick_options(name);
    options.peers = peers;
    options.metered = true;
    options.peer_timeout = milliseconds(2000);
    options.spaces = {{"s", false}};
    return must(Node::open(options));
  }
  static std::uint16_t port_of(const std::string& endpoint) {
    return static_cast<std::uint16_t>(std::stoi(endpoint.substr(endpoint.rfind(':') + 1)));
  }
  static PeerStatus peer_of(const Space& space) {
    const auto peers = space.status().peers;
    return peers.empty() ? PeerStatus{} : peers.front();
  }
  // Of both nodes, with any labels.
  double total(const std::string& metric) const {
    double sum = 0;
    for (const Node* node : {&hub, &shop}) {
      for (const auto& [name, value] : samples(*node)) sum += name.starts_with(metric) ? value : 0;
    }
    return sum;
  }
  // Both ends may be idle while a last summary is under way, which would be a sign of life.
  bool is_at_rest() const {
    const double ended =
        total("rejoin_received_messages_total") + total("rejoin_network_dropped_messages_total");
    return peer_of(at_hub).idle && peer_of(at_shop).idle &&
           total("rejoin_sent_messages_total") == ended;
  }
  void SetUp() override {
    ASSERT_TRUE(eventually([&] { return is_at_rest(); }));
  }

  Node hub = open("hub", {});
  ThinLink link{port_of(hub.listen_endpoint()), 1'000'000};
  Node shop = open("shop", {{"hub", link.endpoint()}});
  Space at_hub = must(hub.open_space("s", {.durable = false}));
  Space at_shop = must(shop.open_space("s", {.durable = false}));
};

TEST_F(NodeIdle, a_dialled_peer_is_missed_when_its_connection_ends) {
  hub.stop();
  EXPECT_TRUE(eventually([&] { return !peer_of(at_shop).alive; }));
}

TEST_F(NodeIdle, a_peer_that_dialled_in_is_missed_when_its_connection_ends) {
  shop.stop();
  EXPECT_TRUE(eventually([&] { return !peer_of(at_hub).alive; }));
}

TEST_F(NodeIdle, a_connection_that_was_forgotten_on_the_way_is_made_anew_at_the_next_write) {
  link.forget();
  must(set(at_shop, "k", Value("v")));
  EXPECT_TRUE(eventually([&] { return get(at_hub, "k").has_value(); }));
  EXPECT_EQ(link.connections(), 2u);
}

TEST_F(NodeIdle, a_session_is_not_handed_to_a_peer_that_vanished) {
  std::string session = "s";
  while (rank_by_affinity(session, {{"hub", ""}, {"shop", ""}})[0].name != "shop") session += 's';
  link.forget();
  EXPECT_EQ(hub.nodes_for(session).at(0).name, "hub");
}

}  // namespace node_idle_test
}  // namespace rejoin::node
