// Several connections under one name.
#include "wire/routes.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "transports.h"
#include "wire/message.h"

namespace rejoin::transport::routes_test {

std::string hello_of(std::uint64_t process, std::uint16_t version = protocol_version) {
  return encode({"cluster", "shop", process, 0, Hello{}}, version);
}

TEST(Routes, each_process_is_reached_over_its_own_connection) {
  Routes routes;
  ASSERT_TRUE(routes.admit(1, "shop", true, hello_of(11)));
  EXPECT_TRUE(routes.find("shop", 11).try_outgoing);
  EXPECT_FALSE(routes.find("shop", 11, 99).try_outgoing);

  ASSERT_TRUE(routes.admit(2, "shop", true, hello_of(22)));
  EXPECT_EQ(routes.find("shop", 11).incoming, 1U);
  EXPECT_EQ(routes.find("shop", 22).incoming, 2U);
  EXPECT_FALSE(routes.find("shop", 22).try_outgoing);
  EXPECT_TRUE(routes.find("shop", 22, 22).try_outgoing);
  EXPECT_EQ(routes.find("shop", any_process).incoming, 2U);
  EXPECT_FALSE(routes.find("shop", 33).incoming);

  routes.close(2);
  EXPECT_EQ(routes.find("shop", any_process).incoming, 1U);
  EXPECT_TRUE(routes.find("shop", 11).try_outgoing);
}

TEST(Routes, a_connection_of_another_protocol_version_gets_only_its_rejection) {
  Routes routes;
  ASSERT_TRUE(routes.admit(1, "shop", true, hello_of(11)));
  ASSERT_TRUE(routes.admit(2, "shop", true, hello_of(22, protocol_version + 1)));
  EXPECT_EQ(routes.find("shop", 11).incoming, 1U);
  EXPECT_EQ(routes.find("shop", process_of_other_version).incoming, 2U);
  EXPECT_FALSE(routes.find("shop", process_of_other_version).try_outgoing);
}

TEST(Routes, an_unauthorized_connection_changes_nothing) {
  Routes routes;
  ASSERT_TRUE(routes.admit(1, "shop", true, hello_of(11)));
  EXPECT_FALSE(routes.admit(2, "shop", false, hello_of(11)));
  EXPECT_EQ(routes.find("shop", 11).incoming, 1U);
  EXPECT_EQ(routes.find("shop", any_process).incoming, 1U);
}

// Fails if libzmq lets the second connection take the routing id of the first.
TEST(Routes, zeromq_keeps_two_connections_with_one_name_apart) {
  const auto hub = opened(options_of("hub"));
  ZmqOptions options = options_of("shop", "");
  options.peers = {{"hub", hub->listen_endpoint()}};
  const auto first = opened(options);
  ASSERT_TRUE(arrives(*first, "hub", *hub, hello_of(11)));
  const auto second = opened(options);
  ASSERT_TRUE(arrives(*second, "hub", *hub, hello_of(22)));

  ASSERT_TRUE(hub->send_to_process("shop", 11, "for the first"));
  ASSERT_TRUE(hub->send_to_process("shop", 22, "for the second"));
  EXPECT_EQ(next(*first), "hub: for the first");
  EXPECT_EQ(next(*second), "hub: for the second");
}

}  // namespace rejoin::transport::routes_test
