// Real nodes, each on a host of its own, and what links and absences do to them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "../command/node_process.h"
#include "../recorded_data.h"
#include "doctored_clock.h"
#include "hosts.h"

namespace rejoin {
namespace network_test {

using nlohmann::json;
using simulation::LinkTrace;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Hosts::Index hub_host = 0;
constexpr const char* unhurried = "exchange_interval_ms = 500\npeer_timeout_ms = 2500\n";

std::string endpoint(Hosts::Index host) { return "tcp://" + Hosts::address(host) + ":7000"; }
std::string listens_on(Hosts::Index host) {
  return "plaintext_links = true\nlisten = \"" + endpoint(host) + "\"\n";
}
std::string dials_hub() {
  return "plaintext_links = true\nlisten = \"\"\n[peers]\nhub = \"" + endpoint(hub_host) + "\"\n";
}

class RealNodes : public testing::Test {
 protected:
  void SetUp() override {
    if (const auto reason = Hosts::missing()) GTEST_SKIP() << *reason;
  }

  static void wait_for(const char* what, const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + Process::patience;
    while (!condition()) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline) << "never came: " << what;
      std::this_thread::sleep_for(milliseconds(10));
    }
  }

  // So many bytes that no compression makes less.
  json noise(std::size_t bytes) {
    static constexpr char base64[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::string text(bytes / 3 * 4, '\0');
    for (char& letter : text) letter = base64[random_.below(64)];
    return {{"$bytes", text}};
  }

  // Returns the token.
  static json apply(NodeProcess& node, json operations) {
    return node.call({{"command", "apply"},
                      {"space", "s"},
                      {"ops", std::move(operations)},
                      {"wait", {{"durable", true}}}})["token"];
  }
  static std::int64_t counter(NodeProcess& node, const char* name) {
    return node.call({{"command", "status"}})["counters"][name];
  }
  json write_noise(NodeProcess& node, std::size_t registers, std::size_t bytes_each) {
    json token;
    constexpr std::size_t request_bytes = 1u << 20;
    json operations = json::array();
    for (std::size_t i = 0; i < registers; ++i) {
      operations.push_back(
          {{"op", "set"}, {"path", "/noise/" + std::to_string(i)}, {"value", noise(bytes_each)}});
      if (i + 1 < registers && operations.size() * bytes_each < request_bytes) continue;
      token = apply(node, std::exchange(operations, json::array()));
    }
    return token;
  }

 private:
  simulation::Random random_{1};
};

TEST_F(RealNodes, a_thin_lossy_link_brings_everything_both_ways) {
  const auto recorded = [](const char* direction) {
    return recorded_data("network-traces/TMobile-UMTS-driving").string() + direction + ".gz";
  };
  REJOIN_SKIP_WITHOUT(recorded(".up"));
  const auto lane = [&](const char* direction) {
    auto trace = LinkTrace::read(recorded(direction));
    if (!trace) throw std::runtime_error(trace.error().to_string());
    return LaneOptions{.recording = std::make_shared<const LinkTrace>(*std::move(trace)),
                       .recorded_from = seconds(867),  // some 100 KB/s; nothing from 870 to 872
                       .delay = milliseconds(40),
                       .loss = simulation::percent(1)};
  };
  Hosts hosts({{}, {.up = lane(".up"), .down = lane(".down")}});
  NodeProcess hub("hub", listens_on(hub_host), unhurried), car("car", dials_hub(), unhurried);
  hub.start({}, hosts.entrance(hub_host));
  constexpr std::size_t state_bytes = 600'000;
  write_noise(hub, 200, state_bytes / 200);
  car.start({}, hosts.entrance(1));

  constexpr int turns = 50;
  std::vector<std::string> said;
  json said_by_hub, said_by_car;
  for (int i = 0; i < turns; ++i) {
    const auto say = [&](NodeProcess& node) {
      said.push_back(node.name() + std::to_string(i));
      return apply(
          node, {{{"op", "push"}, {"path", "/sessions/trip/list:turns"}, {"value", said.back()}}});
    };
    said_by_hub = say(hub);
    said_by_car = say(car);
  }
  hub.wait_token(said_by_car);
  car.wait_token(said_by_hub);
  EXPECT_EQ(hub.space()["hash"], car.space()["hash"]);
  const json session = car.exported()["sessions"]["trip"]["turns"];
  EXPECT_THAT(session.get<std::vector<std::string>>(), testing::UnorderedElementsAreArray(said));
  const Hosts::Traffic traffic = hosts.traffic(1);
  std::cout << "state of " << state_bytes << " bytes; to the car " << traffic.to << ", from it "
            << traffic.from << '\n';
  EXPECT_LT(traffic.to, 2 * state_bytes);
}

TEST_F(RealNodes, a_transfer_that_was_cut_goes_on_where_it_was) {
  Hosts hosts({{}, {}});
  NodeProcess hub("hub", listens_on(hub_host)), device("device", dials_hub());
  hub.start({}, hosts.entrance(hub_host));
  constexpr std::size_t state_bytes = 16u << 20;
  const json all = write_noise(hub, 256, state_bytes / 256);
  hosts.cut_after(1, state_bytes / 2);
  device.start({}, hosts.entrance(1));
  wait_for("the cut", [&] { return hosts.traffic(1).is_cut; });
  // So long that the connection is given up.
  wait_for("another connection", [&] { return hosts.traffic(1).connects_lost > 0; });
  EXPECT_EQ(device.exported(), json::object()) << "half a state is none";

  hosts.mend(1);
  device.wait_token(all);
  EXPECT_EQ(hub.space()["hash"], device.space()["hash"]);
  const Hosts::Traffic traffic = hosts.traffic(1);
  std::cout << "state of " << state_bytes << " bytes; to the device " << traffic.to << '\n';
  EXPECT_LT(traffic.to, state_bytes + state_bytes / 5);
}

TEST_F(RealNodes, a_device_that_was_away_for_a_year_brings_nothing_back_and_costs_what_differs) {
  if (!DoctoredClock::library()) GTEST_SKIP() << "libfaketime is not there";
  DoctoredClock clock;
  Hosts hosts({{}, {}, {}});
  const std::string members = "members = [\"hub\", \"other\", \"device\"]\n";
  NodeProcess hub("hub", members + listens_on(hub_host)), other("other", members + dials_hub()),
      device("device", members + dials_hub());
  NodeProcess* const all[] = {&hub, &other, &device};
  for (Hosts::Index host = 0; host < 3; ++host) {
    all[host]->start(clock.environment(), hosts.entrance(host));
  }
  constexpr std::size_t kept_bytes = 1'000'000;
  constexpr int sessions = 200, anew = 50;
  write_noise(hub, 1000, kept_bytes / 1000);
  const auto write_sessions = [&](int count, const std::string& text) {
    json operations = json::array();
    for (int i = 0; i < count; ++i) {
      const std::string session = "/sessions/s" + std::to_string(i);
      operations.push_back({{"op", "set"}, {"path", session + "/user"}, {"value", text}});
      operations.push_back({{"op", "push"}, {"path", session + "/list:turns"}, {"value", text}});
    }
    return apply(hub, operations);
  };
  const json first = write_sessions(sessions, "of last year");
  other.wait_token(first);
  device.wait_token(first);

  hosts.cut(2);
  apply(device, {{{"op", "set"}, {"path", "/last_words"}, {"value", "gone for a while"}}});
  device.process().signal(SIGKILL);
  device.process().wait();
  apply(hub, {{{"op", "remove"}, {"path", "/sessions"}}});
  other.wait_token(write_sessions(anew, "of this year"));
  EXPECT_EQ(counter(hub, "touches_pruned"), 0) << "they wait for the device";
  clock.advance("1y");
  // The other one has none to forget where it was told the state instead.
  wait_for("forgotten removals", [&] { return counter(hub, "touches_pruned") > 0; });

  const std::uint64_t before = hosts.traffic(2).to + hosts.traffic(2).from;
  hosts.mend(2);
  device.start(clock.environment(), hosts.entrance(2));
  device.wait_token(hub.call({{"command", "token"}, {"space", "s"}})["token"]);
  const json last_words = device.call({{"command", "token"}, {"space", "s"}})["token"];
  hub.wait_token(last_words);
  other.wait_token(last_words);
  const std::uint64_t bytes = hosts.traffic(2).to + hosts.traffic(2).from - before;

  const json state = device.exported();
  EXPECT_EQ(state["sessions"].size(), anew) << "a removed session is back, or a new one is not";
  EXPECT_EQ(state["sessions"]["s0"], json({{"user", "of this year"}, {"turns", {"of this year"}}}));
  EXPECT_EQ(state["last_words"], "gone for a while");
  for (NodeProcess* node : {&other, &device}) EXPECT_EQ(node->space()["hash"], hub.space()["hash"]);
  std::cout << "state of " << kept_bytes << " bytes and " << anew << " sessions; over its link "
            << bytes << '\n';
  EXPECT_LT(bytes, kept_bytes / 5);
}

}  // namespace network_test
}  // namespace rejoin
