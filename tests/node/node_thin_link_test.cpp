// Real nodes over a link that carries little.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>

#include "nodes.h"
#include "thin_link.h"

namespace rejoin::node {
namespace node_thin_link_test {

using std::chrono::steady_clock;

std::uint16_t port_of(const std::string& endpoint) {
  return static_cast<std::uint16_t>(std::stoi(endpoint.substr(endpoint.rfind(':') + 1)));
}

std::string bytes_that_nothing_packs(std::size_t size) {
  std::string bytes(size, '\0');
  std::uint32_t state = 1;
  for (char& byte : bytes) {
    state = state * 1664525 + 1013904223;
    byte = static_cast<char>(state >> 24);
  }
  return bytes;
}

class NodeThinLink : public ::testing::Test {
 protected:
  static NodeOptions options(const std::string& name) {
    NodeOptions options;
    options.name = name;
    options.members = {"cloud", "edge"};
    options.log_level = "off";
    options.spaces = {{"large", false}, {"small", false}};
    return options;
  }
  NodeThinLink()
      : cloud(must(Node::open(options("cloud")))),
        link(port_of(cloud.listen_endpoint()), bytes_per_second),
        edge(must(Node::open([&] {
          NodeOptions dials = options("edge");
          dials.peers = {{"cloud", link.endpoint()}};
          return dials;
        }()))) {}

  static constexpr std::uint64_t bytes_per_second = 30'000;
  Node cloud;
  ThinLink link;
  Node edge;
};

// In one message it would hold up the others for four seconds.
TEST_F(NodeThinLink, a_large_value_crosses_while_small_writes_overtake_it) {
  Space large_here = must(cloud.open_space("large", {.durable = false}));
  Space small_here = must(cloud.open_space("small", {.durable = false}));
  Space large_there = must(edge.open_space("large", {.durable = false}));
  Space small_there = must(edge.open_space("small", {.durable = false}));
  must(set(small_here, "x", 0));
  ASSERT_TRUE(eventually([&] { return get(small_there, "x") == Value(0); }));
  const std::uint64_t connections = link.connections();

  const Value large = Value::bytes(bytes_that_nothing_packs(4 * bytes_per_second));
  must(set(large_here, "value", large));
  steady_clock::duration slowest{0};
  int written = 0;
  while (get(large_there, "value") != large) {
    const auto begun = steady_clock::now();
    const Receipt receipt = must(set(small_here, "x", ++written));
    must(small_there.wait_for(receipt.token(), patience));
    slowest = std::max(slowest, steady_clock::now() - begun);
    ASSERT_LT(written, 1'000);
    std::this_thread::sleep_for(milliseconds(100));
  }
  EXPECT_GT(written, 5);
  EXPECT_LT(slowest, std::chrono::seconds(2));
  EXPECT_EQ(link.connections(), connections) << "the connection was taken for dead";
}

TEST_F(NodeThinLink, a_large_value_goes_on_where_the_connection_was_cut) {
  Space here = must(edge.open_space("large", {.durable = false}));
  Space there = must(cloud.open_space("large", {.durable = false}));
  must(set(here, "first", 1));
  ASSERT_TRUE(eventually([&] { return get(there, "first") == Value(1); }));
  // A cut loses what is in flight, which under load is up to a second of data.
  const std::size_t third = 3 * bytes_per_second;
  const Value large = Value::bytes(bytes_that_nothing_packs(3 * third));
  const std::uint64_t sent_before = edge.traffic().bytes_sent;
  must(set(here, "value", large));
  for (int cuts = 0; cuts < 2; ++cuts) {
    const std::uint64_t until = sent_before + (cuts + 1u) * third;
    ASSERT_TRUE(eventually([&] { return edge.traffic().bytes_sent > until; }));
    link.cut();
  }
  ASSERT_TRUE(eventually([&] { return get(there, "value") == large; }));
  EXPECT_LT(edge.traffic().bytes_sent - sent_before, 4 * third);
}

}  // namespace node_thin_link_test
}  // namespace rejoin::node
