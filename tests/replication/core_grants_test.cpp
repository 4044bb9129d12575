// A device learns of its sibling's revocation, also if that races with its own start.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "fleet_cluster.h"

namespace rejoin::node::worlds::core_grants_test {

class CoreGrants : public FleetCluster {
 protected:
  // Leaves the device switched off, with a stored grant that names its sibling.
  void start_site(const std::vector<std::string>& hubs) {
    w.network.latency_min = w.network.latency_max = milliseconds(10);
    for (const std::string& hub : hubs) {
      add(hub, hub == hubs[0] ? std::vector<std::string>{} : std::vector{hubs[0]},
          [](CoreOptions& o) { o.devices = {{.names = "shop-{site}-*", .write = {"s"}}}; });
    }
    for (const std::string& name : {device, sibling}) {
      add(name, hubs, [&](CoreOptions& options) {
        options.overlay->leaf = true;
        options.overlay->site_contact = name;
      });
    }
    w.run_for(seconds(20));
    ASSERT_TRUE(accepts_sibling());
    w.crash(device);
    w.run_for(seconds(20));
  }
  bool accepts_sibling() {
    const Grant* grant = w.core(device).grant();
    return grant != nullptr && grant->siblings.contains(sibling);
  }

  const std::string device = "shop-1-a";
  const std::string sibling = "shop-1-b";
};

TEST_F(CoreGrants, a_revocation_during_the_handshake_reaches_the_device) {
  ASSERT_NO_FATAL_FAILURE(start_site({"hub"}));
  bool has_answered = false;
  w.tap = [&](const std::string& from, const Send& send) {
    has_answered |= from == "hub" && send.to == device;
    return true;
  };
  w.start(device);
  ASSERT_TRUE(w.run_until([&] { return has_answered; }));
  ASSERT_EQ(state_of(device), DeviceStatus::State::offline);
  revoke(sibling);

  ASSERT_TRUE(connects(device));
  w.run_for(seconds(10));
  EXPECT_FALSE(accepts_sibling());
}

TEST_F(CoreGrants, a_device_uses_the_grant_of_the_hub_that_it_keeps) {
  ASSERT_NO_FATAL_FAILURE(start_site({"hub", "lagging"}));
  w.cut("hub", "lagging");
  revoke(sibling);
  w.machine(device).disk = FakeDisk();  // without a grant, it contacts both hubs at once

  std::string outdated_hello;
  std::string acceptance;
  w.tap = [&](const std::string& from, const Send& send) {
    if (send.to != device) return true;
    const std::string_view kind = send.kind;
    if (from == "lagging" && kind == "hello") outdated_hello = send.bytes;
    if (from == "hub" && kind == "neighbour") acceptance = send.bytes;
    return from == "hub" && acceptance.empty();
  };
  w.start(device);
  ASSERT_TRUE(w.run_until([&] { return !outdated_hello.empty() && !acceptance.empty(); }));
  w.tap = {};
  w.cut(device, "lagging");
  ASSERT_NE(w.core(device).grant(), nullptr);

  // The device hears last from the lagging hub, and is then accepted by the other.
  w.core(device).receive("lagging", outdated_hello, w.now_of(device));
  ASSERT_TRUE(accepts_sibling());
  w.core(device).receive("hub", acceptance, w.now_of(device));
  w.core(device).tick(w.now_of(device));
  EXPECT_FALSE(accepts_sibling()) << "it must not depend on another hello";
  w.drain(device);
  ASSERT_TRUE(connects(device));
  w.run_for(seconds(10));
  ASSERT_NE(state_of(sibling, "lagging"), DeviceStatus::State::revoked);
  EXPECT_FALSE(accepts_sibling());
}

TEST_F(CoreGrants, a_device_without_a_hub_takes_no_grant_from_its_sibling) {
  ASSERT_NO_FATAL_FAILURE(start_site({"hub"}));
  w.crash("hub");
  const Grant everything{{.write = {"*"}, .space_bytes_max = 1}};
  w.tap = [&](const std::string& from, const Send& send) {
    transport::Message message = transport::decode(send.bytes).value();
    auto* hello = std::get_if<transport::Hello>(&message.body);
    if (from != sibling || send.to != device || hello == nullptr || !hello->self) return true;
    hello->self->terms.grant = everything.encoded();
    has_edited = true;
    w.deliver(from, send.to, transport::encode(message));
    return false;
  };
  w.start(device);
  w.run_for(seconds(20));
  ASSERT_TRUE(has_edited);
  ASSERT_TRUE(accepts_sibling());
  EXPECT_FALSE(w.core(device).grant()->permissions.may_write("other"));
}

}  // namespace rejoin::node::worlds::core_grants_test
