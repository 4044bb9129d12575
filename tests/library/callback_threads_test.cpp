// Where and when a node runs watches and the log's callback.
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <barrier>
#include <csignal>

#include "embedded.h"

namespace rejoin::node {
namespace {

using Callbacks = Embedded;
using testing::Contains;
using testing::HasSubstr;

TEST_F(Callbacks, slow_watches_delay_neither_the_log_nor_other_spaces) {
  constexpr std::size_t slow_count = 20;
  Signal logged;
  Signal started;
  Signal released;
  Signal quick;
  NodeOptions options = stored_options(directory.path());
  options.log_level = "info";
  options.on_log = [&](const LogMessage& line) {
    if (line.event == "config_read") logged.raise();
  };
  Node node = Node::open(options).value();
  std::vector<Subscription> watches;
  for (std::size_t i = 0; i < slow_count; ++i) {
    Space slow = node.open_space("slow" + std::to_string(i), {.durable = false}).value();
    watches.push_back(slow.watch(Path(), [&](const ChangeNotice&) {
      started.raise();
      EXPECT_TRUE(released.wait_for(1));
    }));
    must(slow.transact(add_one));
  }
  ASSERT_TRUE(started.wait_for(slow_count));

  watches.push_back(node.space("main")->watch(Path(), [&](const ChangeNotice&) { quick.raise(); }));
  must(node.space("main")->transact(add_one));
  must(node.reload(options));
  EXPECT_TRUE(quick.wait_for(1));
  EXPECT_TRUE(logged.wait_for(1));
  EXPECT_TRUE(eventually([&] { return !node.health().empty(); }));
  EXPECT_THAT(node.health(), Contains(HasSubstr("a watch of space slow")));

  released.raise();
  EXPECT_TRUE(eventually([&] { return node.health().empty(); }));
}

TEST_F(Callbacks, the_watches_of_a_space_never_overlap_and_miss_no_change) {
  constexpr std::int64_t writes = 200;
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  std::atomic<int> running = 0;
  std::atomic<std::int64_t> seen[3] = {};
  std::vector<Subscription> watches;
  for (auto& last : seen) {
    watches.push_back(space.watch(Path(), [&](const ChangeNotice& notice) {
      EXPECT_EQ(++running, 1);
      EXPECT_FALSE(notice.paths.empty());
      last = count_of(space);
      std::this_thread::sleep_for(milliseconds(15));  // longer than a turn
      --running;
    }));
  }
  for (int i = 0; i < writes; ++i) must(space.transact(add_one));
  for (const auto& last : seen) EXPECT_TRUE(eventually([&] { return last == writes; }));
}

TEST_F(Callbacks, cancel_waits_for_a_running_call) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  Signal started;
  bool has_returned = false;
  Subscription watch = space.watch(Path(), [&](const ChangeNotice&) {
    started.raise();
    std::this_thread::sleep_for(milliseconds(50));
    has_returned = true;
  });
  must(space.transact(add_one));
  ASSERT_TRUE(started.wait_for(1));
  watch.cancel();
  EXPECT_TRUE(has_returned);
}

TEST_F(Callbacks, two_watches_may_cancel_or_stop_each_other) {
  for (const int stopping : {0, 1, 2}) {
    std::barrier both_running(2);
    Signal returned;
    Node node = open_in_memory();
    Space spaces[] = {node.space("main").value(), node.space("other").value()};
    Subscription watches[2];
    for (const int own : {0, 1}) {
      watches[own] = spaces[own].watch(Path(), [&, own](const ChangeNotice&) {
        both_running.arrive_and_wait();
        own < stopping ? node.stop() : watches[1 - own].cancel();
        returned.raise();
      });
    }
    for (Space& space : spaces) must(space.transact(add_one));
    ASSERT_TRUE(returned.wait_for(2));
  }
}

TEST_F(Callbacks, a_process_started_in_a_watch_can_be_terminated) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  std::atomic<pid_t> tool = 0;
  const Subscription watch = space.watch(Path(), [&](const ChangeNotice&) {
    std::string words[] = {"sleep", "30"};
    char* const arguments[] = {words[0].data(), words[1].data(), nullptr};
    pid_t started = 0;
    ASSERT_EQ(posix_spawnp(&started, "sleep", nullptr, nullptr, arguments, environ), 0);
    tool = started;
  });
  must(space.transact(add_one));
  ASSERT_TRUE(eventually([&] { return tool != 0; }));
  kill(tool, SIGTERM);
  int status = 0;
  waitpid(tool, &status, 0);
  EXPECT_TRUE(WIFSIGNALED(status));
}

TEST_F(Callbacks, a_watch_keeps_the_signals_blocked_that_its_owner_blocked) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  Signal called;
  Subscription watch;
  std::thread([&] {
    sigset_t mask;
    sigemptyset(&mask);
    sigaddset(&mask, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &mask, nullptr);
    watch = space.watch(Path(), [&](const ChangeNotice&) {
      sigset_t found;
      pthread_sigmask(SIG_BLOCK, nullptr, &found);
      EXPECT_TRUE(sigismember(&found, SIGTERM) && sigismember(&found, SIGPIPE));
      EXPECT_FALSE(sigismember(&found, SIGINT));
      called.raise();
    });
  }).join();
  must(space.transact(add_one));
  EXPECT_TRUE(called.wait_for(1));
}

TEST_F(Callbacks, the_host_gets_the_log_with_the_exceptions_of_callbacks) {
  std::vector<LogMessage> lines;
  NodeOptions options = stored_options(directory.path());
  options.log_level = "error";
  options.on_log = [&](const LogMessage& line) { lines.push_back(line); };
  Node node = Node::open(options).value();
  Space space = node.space("main").value();
  const auto fail = [](const auto&) { throw std::runtime_error("no model"); };
  const Subscription watch = space.watch(Path(), fail);
  const Subscription wait = space.async_wait({}, fail);
  must(space.transact(add_one));
  must(node.reload(options));  // its line is below the level
  node.stop();

  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].event, "callback_threw");
  EXPECT_EQ(lines[1].event, "watcher_threw");
  EXPECT_EQ(lines[1].level, LogLevel::error);
  EXPECT_EQ(lines[1].space, "main");
  EXPECT_THAT(lines[1].text, HasSubstr("no model"));
}

TEST_F(Callbacks, a_parsed_path_matches_an_entry_of_any_type) {
  const Node node = open_in_memory();
  Space space = node.space("main").value();
  Signal called;
  const auto raise = [&](const ChangeNotice&) { called.raise(); };
  const Result<Subscription> parsed = space.watch(Path::parse("/n"), raise);
  const Subscription plain = space.watch(Path::parse("/n").value(), raise);
  must(space.transact(add_one));
  EXPECT_TRUE(called.wait_for(2));
  EXPECT_EQ(space.watch(Path::parse("/no_type:n"), raise).error().code,
            ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace rejoin::node
