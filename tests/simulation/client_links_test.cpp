// An application in another process, and the faults of its connections.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "application/bridge.h"
#include "platform/unix_socket.h"
#include "rejoin/crdt/base64.h"
#include "rejoin/simulation/run.h"

namespace rejoin::simulation {
namespace {

using nlohmann::json;
using testing::HasSubstr;

constexpr std::int64_t one_second = 1'000'000;

// Plays the application's side of the bridge.
class BridgedApplication : public testing::Test {
 protected:
  void SetUp() override {
    int ends[2];
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    own_ = Descriptor(ends[0]);
    other_ = Descriptor(ends[1]);
    simulator_ = std::thread([this] {
      result_ = run(*Scenario::from_toml("duration = \"10m\"\nbuggify = false\n"),
                    {.seed = 1, .workload = bridged_application(other_.get())});
    });
    ASSERT_EQ(next_message()["begin"]["nodes"], json({"a", "b", "c"}));
  }

  void TearDown() override {
    if (simulator_.joinable()) finish({"done"});
  }

  json next_message() {
    std::string line;
    for (char byte = 0; ::recv(own_.get(), &byte, 1, 0) == 1 && byte != '\n';) line += byte;
    return json::parse(line);
  }

  json answer(const json::array_t& commands, const json& wake_at = {}) {
    write_all(own_.get(), json({{"commands", commands}, {"wake_at", wake_at}}).dump() + '\n');
    json turn = next_message();
    now_ = turn.value("now", now_);
    return turn;
  }

  json event_after(const json::array_t& commands) { return answer(commands)["events"].at(0); }

  void connect(int id, const char* node, const char* protocol = "admin") {
    ASSERT_EQ(event_after({{"connect", id, node, protocol}}), json({"connected", id}));
  }

  static json request(int id, const json& fields) {
    return {"send", id, base64_encode(fields.dump() + '\n')};
  }

  static std::string bytes_of(const json& event) {
    return base64_decode(event.at(2).get<std::string>()).value_or("");
  }

  json call(int id, const json& fields) {
    return json::parse(bytes_of(event_after({request(id, fields)})));
  }

  void open_main() {
    connect(1, "a");
    ASSERT_EQ(call(1, {{"command", "open"}, {"space", "main"}})["ok"], true);
  }

  json calls_at(int id, const char* node) {
    connect(id, node);
    return call(id, {{"command", "read"}, {"space", "main"}, {"paths", {"/calls"}}})["results"][0];
  }

  static json fault(const char* kind, std::int64_t lasts) {
    return {"inject", kind, json::array({"a"}), lasts, 0};
  }

  const RunResult& finish(const json::array_t& command) {
    EXPECT_TRUE(answer(json::array_t(1, json(command))).contains("end"));
    simulator_.join();
    return result_;
  }

  const json increment_ = json::parse(R"({"command": "apply", "space": "main",
    "ops": [{"op": "add", "path": "/counter:calls", "amount": 1}], "wait": {"durable": true}})");
  std::int64_t now_ = 0;

 private:
  Descriptor own_;
  Descriptor other_;
  std::thread simulator_;
  RunResult result_;
};

TEST_F(BridgedApplication, a_timer_takes_virtual_time) {
  EXPECT_EQ(answer({}, 300 * one_second)["now"], 300 * one_second);
  EXPECT_EQ(event_after({}), json::array({"healing"}));
  EXPECT_EQ(now_, 600 * one_second);
  EXPECT_TRUE(finish({"done"}).ok);
}

TEST_F(BridgedApplication, a_write_whose_reply_is_lost_is_applied_and_replicated) {
  open_main();
  EXPECT_EQ(event_after({fault("lost_replies", one_second), request(1, increment_)}),
            json({"closed", 1}));
  EXPECT_EQ(event_after({json::array({"await_convergence"})}), json::array({"converged"}));
  EXPECT_EQ(calls_at(2, "b")["value"], 1);
  EXPECT_EQ(finish({"done"}).faults[static_cast<std::size_t>(FaultKind::lost_replies)], 1U);
}

TEST_F(BridgedApplication, a_cut_delays_a_request_until_it_ends) {
  open_main();
  const json reply = event_after({fault("client_cut", 20 * one_second), request(1, increment_)});
  EXPECT_THAT(bytes_of(reply), HasSubstr("\"ok\":true"));
  EXPECT_GE(now_, 20 * one_second);
}

TEST_F(BridgedApplication, a_crash_ends_waiting_requests_and_refuses_connections) {
  open_main();
  json waiting = increment_;
  waiting["wait"] = {{"peers", 5}};
  EXPECT_THAT(answer({request(1, waiting)}, now_ + 2 * one_second)["events"], testing::IsEmpty());
  EXPECT_EQ(event_after({fault("crash", 5 * one_second)}), json({"closed", 1}));
  EXPECT_EQ(event_after({{"connect", 2, "a", "admin"}}), json({"refused", 2}));
  answer({}, now_ + 6 * one_second);
  EXPECT_EQ(calls_at(3, "a")["value"], 1);
}

TEST_F(BridgedApplication, http_requires_the_token_and_has_the_simulated_date) {
  connect(1, "b", "http");
  const auto get = [&](const std::string& token) {
    const std::string head =
        "GET /v1/hello HTTP/1.1\r\nHost: b.sim\r\nAuthorization: Bearer " + token + "\r\n\r\n";
    return bytes_of(event_after({{"send", 1, base64_encode(head)}}));
  };
  const std::string accepted = get("simulated");
  EXPECT_THAT(accepted, HasSubstr("200 OK"));
  EXPECT_THAT(accepted, HasSubstr("Jun 2025"));
  EXPECT_THAT(get("wrong"), HasSubstr(" 401 "));
}

TEST_F(BridgedApplication, an_invalid_command_fails_the_run) {
  EXPECT_THAT(finish({"inject", "crash", json::array({"z"}), 1, 0}).failure,
              HasSubstr("no node \"z\""));
}

}  // namespace
}  // namespace rejoin::simulation
