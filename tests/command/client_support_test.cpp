// What clients need of a node's process, and `rejoin expire`.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/file.h>

#include "node_process.h"

namespace rejoin {
namespace client_support_test {

using nlohmann::json;

TEST(ClientSupport, a_pop_that_is_repeated_after_kill_9_takes_one_element) {
  NodeProcess node("a");
  node.start();
  EXPECT_EQ(node.call({{"command", "hello"}})["protocol"], 7);
  node.call(json::parse(R"({"command": "apply", "space": "s", "wait": {"durable": true},
      "ops": [{"op": "push", "path": "/l", "values": [0, 6, 5, 4, 3, 2, 1]}]})"));
  for (int number = 1; number <= 6; ++number) {
    json pop = json::parse(R"({"command": "apply", "space": "s",
                               "ops": [{"op": "pop", "path": "/l"}]})");
    pop["once"] = {{"client", "c"}, {"number", number}};
    if (number % 2 == 0) pop["wait"] = {{"durable", true}};  // the others may be lost
    node.call(pop);
    node.process().signal(SIGKILL);
    node.process().wait();
    node.start();
    pop["wait"] = {{"durable", true}};
    EXPECT_EQ(node.call(pop)["results"][0]["value"], number);
  }
  EXPECT_EQ(node.exported().dump(), R"({"l":[0]})");
}

TEST(ClientSupport, a_node_runs_while_a_file_is_locked) {
  const NodeProcess node("a");
  const int lock = ::open(node.config().c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(::flock(lock, LOCK_SH), 0);
  Process process({"node", "--config", node.config(), "--while-locked", node.config()});
  ASSERT_TRUE(process.line());
  EXPECT_EQ(run({"status", "--config", node.config()}).exit_code, 0);
  ::close(lock);
  EXPECT_EQ(process.wait(), 0);
  EXPECT_EQ(
      run({"node", "--config", node.config(), "--while-locked", node.config() + "x"}).exit_code, 1);
}

TEST(ExpireCommand, gives_shows_and_ends_an_expiry) {
  NodeProcess node("a");
  node.start();
  node.set("/a", 1);
  const auto expire = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {"expire", "--socket", node.socket(), "/a"});
    return run(words);
  };
  const auto now = [&] { return node.call({{"command", "hello"}})["time_ms"].get<long long>(); };
  const long long before = now();
  EXPECT_EQ(expire({"2h"}).exit_code, 0);
  const long long given = std::stoll(expire({"--json"}).out) - 7'200'000;
  EXPECT_THAT(given, testing::AllOf(testing::Ge(before), testing::Le(now())));
  EXPECT_EQ(expire({"never"}).exit_code, 0);
  EXPECT_EQ(expire({}).out, "never\n");
  EXPECT_EQ(expire({"5"}).exit_code, 2);
  EXPECT_EQ(expire({"0s"}).exit_code, 0);
  EXPECT_EQ(node.exported().dump(), "{}");
  EXPECT_THAT(expire({"1d"}).err, testing::HasSubstr("nothing exists at this path"));
}

}  // namespace client_support_test
}  // namespace rejoin
