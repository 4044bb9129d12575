// Cores that are hubs and devices, and share a text.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "core_world.h"
#include "rejoin/crdt/types/text.h"

namespace rejoin::node::worlds {

using std::chrono::minutes;
using std::chrono::seconds;

class FleetCluster : public ::testing::Test {
 protected:
  static constexpr seconds patience{60};

  FleetCluster() {
    w.check_gate = false;  // it does not know about local_space
    w.network.in_order = true;
  }

  void add(const std::string& name, const std::vector<std::string>& peers, const Adjust& adjust,
           const SpaceList& spaces = {{"s", true}, {members_space, true}}) {
    const auto set_up = [&](CoreOptions& options) {
      options.overlay.emplace();
      options.badge = Badge{.store = w.dice.next(), .cluster = 1};
      options.member_away_after = options.forget_after = patience;
      options.recent_bytes_max = 256;  // and that missed writes travel in chunks
      adjust(options);
    };
    w.add(name, peers, set_up, spaces);
  }
  void add_hub(const std::string& name, const std::vector<std::string>& peers = {}) {
    add(name, peers, [](CoreOptions& options) {
      options.devices = {{.names = "*shop*", .write = {"s"}}};
      options.recent_bytes_max = CoreOptions().recent_bytes_max;
    });
  }
  void add_device(const std::string& name, const std::string& contact = "") {
    add(name, {"hub"}, [&](CoreOptions& options) {
      options.overlay->leaf = true;
      options.overlay->site_contact = contact;
    });
  }
  void start_hub_and_shop() {
    add_hub("hub");
    add_device("shop", "first");
    w.write("hub", [](Transaction& t) { return t.root().text("note").insert(0, "ac"); });
    ASSERT_TRUE(w.converge());
    w.run_for(seconds(5));
  }
  // Returns an insertion. The device is not stale yet.
  Dot write_offline_for_a_while() {
    w.isolate("shop");
    const Committed inserted =
        w.write("shop", [](Transaction& t) { return t.root().text("note").insert(1, "b"); });
    fill(w, "shop", 200);
    w.run_for(seconds(8));
    return inserted.event->id();
  }
  bool is_shown_at(const std::string& name, const std::string& note) {
    return w.run_until([&] { return w.document(name).root().text("note").to_string() == note; },
                       patience);
  }
  Status invite(const std::string& name) {
    const DeviceRecord::Invitation invitation{"hub", "token", w.now_of("hub").wall_millis + 1000};
    Status invited = w.core("hub").invite_device(name, invitation, "", w.now_of("hub"));
    w.drain("hub");
    return invited;
  }
  void revoke(const std::string& name) {
    ASSERT_TRUE(w.core("hub").revoke_device(name, "", w.now_of("hub")).ok());
    w.drain("hub");
  }
  DeviceStatus::State state_of(const std::string& name, const std::string& hub = "hub") {
    for (const DeviceStatus& device : w.core(hub).devices(w.now_of(hub))) {
      if (device.name == name) return device.state;
    }
    return DeviceStatus::State::invited;
  }
  bool connects(const std::string& name) {
    return w.run_until([&] { return state_of(name) == DeviceStatus::State::synced; });
  }

  void restart(const std::string& name) {
    w.crash(name);
    w.start(name);
  }
  // Lets `edit` change the first message of this kind that the node sends for the space.
  template <class Body>
  void edit_next(const std::string& sender, const std::function<void(Body&)>& edit) {
    has_edited = false;
    w.tap = [=, this](const std::string& from, const Send& send) {
      transport::Message message = transport::decode(send.bytes).value();
      Body* body = std::get_if<Body>(&message.body);
      if (has_edited || from != sender || body == nullptr || body->space != "s") return true;
      edit(*body);
      has_edited = true;
      w.deliver(from, send.to, transport::encode(message));
      return false;
    };
  }

  World w{1};
  bool has_edited = false;
};

}  // namespace rejoin::node::worlds
