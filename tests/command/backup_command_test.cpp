// `rejoin backup` of nodes that run and are written to, and `rejoin restore`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "../node/readable_bytes.h"
#include "../node/temp_directory.h"
#include "node_process.h"
#include "process.h"

namespace rejoin {
namespace backup_command_test {

namespace fs = std::filesystem;
using nlohmann::json;
using testing::AllOf;
using testing::HasSubstr;

class BackupCommand : public testing::Test {
 protected:
  static std::string contents(const std::string& file) {
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  static Finished done(std::vector<std::string> arguments) {
    Finished finished = run(std::move(arguments));
    EXPECT_EQ(finished.exit_code, 0) << finished.err;
    return finished;
  }

  static constexpr const char* with_history = "[[spaces]]\nname = \"h\"\nhistory = \"full\"\n";

  static json write_to(NodeProcess& node, const std::string& space, const json& operation) {
    return node.call({{"command", "apply"},
                      {"space", space},
                      {"author", node.name()},
                      {"ops", json::array({operation})},
                      {"wait", {{"durable", true}}}});
  }
  static json push(NodeProcess& node, const json& value) {
    return write_to(node, "h", {{"op", "push"}, {"path", "/list:turns"}, {"value", value}});
  }
  static json state(NodeProcess& node, const std::string& space) {
    return node.call({{"command", "export"}, {"space", space}})["json"];
  }
  static json status_of(NodeProcess& node, const std::string& space) {
    const json status = node.call({{"command", "status"}});
    for (const json& one : status["spaces"]) {
      if (one["name"] == space) return one;
    }
    return {};
  }

  void back_up(NodeProcess& node) { done({"backup", "--config", node.config(), file}); }
  void restore(const NodeProcess& node, std::vector<std::string> more = {}) {
    more.insert(more.begin(), {"restore", "--config", node.config(), file});
    done(more);
  }
  static void expect_history_holds(const NodeProcess& stopped, const std::string& says) {
    EXPECT_THAT(done({"audit", "verify", stopped.directory()}).out, HasSubstr(says));
  }

  TempDirectory directory;
  const std::string file = directory.file("a.backup");
};

TEST_F(BackupCommand, has_all_that_was_acknowledged_before_it_while_writes_go_on) {
  NodeProcess a("a", with_history);
  a.start();
  for (int i = 0; i < 200; ++i) push(a, i);
  a.set("/kept", "yes");
  std::atomic<bool> ends = false;
  std::thread writer([&] {
    auto client = node::AdminClient::connect(a.socket()).value();
    for (int i = 200; !ends; ++i) {
      const json put{{"op", "push"}, {"path", "/list:turns"}, {"value", i}};
      EXPECT_TRUE(
          client.call({{"command", "apply"}, {"space", "h"}, {"ops", json::array({put})}}).ok());
    }
  });
  const Finished said = done({"backup", "--config", a.config(), file});
  ends = true;
  writer.join();
  EXPECT_THAT(said.out, HasSubstr("backed up a: 2 spaces"));
  const json old = status_of(a, "h")["clock"];
  const json turns = state(a, "h")["turns"];

  NodeProcess fresh("fresh", with_history);
  restore(fresh);
  expect_history_holds(fresh, "all hash chains are intact");
  fresh.start();
  EXPECT_EQ(state(fresh, "s"), json({{"kept", "yes"}}));
  const json restored = state(fresh, "h")["turns"];
  ASSERT_GE(restored.size(), 200u);
  ASSERT_LE(restored.size(), turns.size());
  for (std::size_t i = 0; i < restored.size(); ++i) ASSERT_EQ(restored[i], turns[i]) << i;
  // It never writes under an id that was used before.
  const json dot = push(fresh, "new")["dot"];
  EXPECT_FALSE(old.contains(dot["replica"].get<std::string>())) << dot;
  EXPECT_EQ(dot["sequence"], 1);
  // And all that was there before is in its history.
  const json events =
      fresh.call({{"command", "history"}, {"space", "h"}, {"limit", 100'000}})["events"];
  EXPECT_EQ(events.size(), restored.size() + 1);
}

TEST_F(BackupCommand, a_node_that_lost_its_disk_comes_back_beside_its_peers) {
  const std::string members = "members = [\"a\", \"b\"]\n";
  NodeProcess a("a", members + std::string(with_history)),
      b("b", members + std::string(with_history));
  a.start();
  b.start();
  a.connect(b);
  b.connect(a);
  a.set("/removed", 1);
  a.set("/changed", "old");
  push(a, "both");
  b.wait_token(a.call({{"command", "token"}, {"space", "s"}})["token"]);
  b.wait_token(a.call({{"command", "token"}, {"space", "h"}})["token"]);
  // What only the backup has.
  b.call({{"command", "link"}, {"peer", "a"}, {"up", false}});
  a.set("/unheard", "of");
  push(a, "unheard of");
  back_up(a);
  a.process().signal(SIGKILL);
  a.process().wait();
  fs::remove_all(a.directory());
  write_to(b, "s", {{"op", "remove"}, {"path", "/register:removed"}});
  b.set("/changed", "new");
  push(b, "later");
  b.call({{"command", "link"}, {"peer", "a"}, {"up", true}});

  restore(a);
  a.start();
  a.connect(b);
  b.connect(a);
  for (const char* space : {"s", "h"}) {
    a.wait_token(b.call({{"command", "token"}, {"space", space}})["token"]);
    b.wait_token(a.call({{"command", "token"}, {"space", space}})["token"]);
  }
  const json expected{{"changed", "new"}, {"unheard", "of"}};
  EXPECT_EQ(state(a, "s"), expected);
  EXPECT_EQ(state(b, "s"), expected);
  EXPECT_EQ(state(a, "h"), state(b, "h"));
  const json turns = state(a, "h")["turns"];
  EXPECT_EQ(std::set<json>(turns.begin(), turns.end()),
            (std::set<json>{"both", "unheard of", "later"}));
  a.set("/after", 1);
  b.wait_token(a.call({{"command", "token"}, {"space", "s"}})["token"]);
  for (const char* space : {"s", "h"}) {
    EXPECT_EQ(status_of(a, space)["hash"], status_of(b, space)["hash"]);
  }
  EXPECT_EQ(a.call({{"command", "status"}})["counters"]["divergences"], 0);
  EXPECT_EQ(b.call({{"command", "status"}})["counters"]["divergences"], 0);
}

TEST_F(BackupCommand, what_was_destroyed_meanwhile_is_destroyed_again) {
  const std::string secret = "the number is 4711 0815";
  NodeProcess a("a", with_history), b("b", with_history);
  a.start();
  b.start();
  a.connect(b);
  b.connect(a);
  a.set("/user", secret);
  write_to(a, "h", {{"op", "set"}, {"path", "/user"}, {"value", secret}});
  for (const char* space : {"s", "h"}) {
    b.wait_token(a.call({{"command", "token"}, {"space", space}})["token"]);
  }
  back_up(a);
  const auto erased_by_both = [&](NodeProcess& node, const char* space) {
    const auto deadline = std::chrono::steady_clock::now() + Process::patience;
    while (std::chrono::steady_clock::now() < deadline) {
      const json all = node.call({{"command", "erasures"}, {"space", space}})["erasures"];
      if (all.size() == 1 && all[0]["done_ms"].size() == 2) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return false;
  };
  for (const char* space : {"s", "h"}) {
    b.call({{"command", "erase"}, {"space", space}, {"path", "/user"}});
    ASSERT_TRUE(erased_by_both(b, space));
  }
  a.process().signal(SIGKILL);
  a.process().wait();
  fs::remove_all(a.directory());

  restore(a);
  a.start();
  a.connect(b);
  b.connect(a);
  const auto keeps = [&] {
    for (const char* name :
         {"rejoin.db", "rejoin.commits-0", "rejoin.commits-1", "history.db", "history.db-wal"}) {
      if (node::readable_bytes(a.directory() + "/" + name).find(secret) != std::string::npos)
        return true;
    }
    return false;
  };
  const auto deadline = std::chrono::steady_clock::now() + Process::patience;
  while (keeps() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  EXPECT_FALSE(keeps());
}

TEST_F(BackupCommand, one_restored_node_fills_a_fresh_cluster) {
  {
    NodeProcess a("a", with_history);
    a.start();
    for (int i = 0; i < 50; ++i) push(a, i);
    back_up(a);
  }
  NodeProcess one("one", with_history), two("two", with_history);
  restore(one);
  one.start();
  two.start();
  one.connect(two);
  two.wait_token(one.call({{"command", "token"}, {"space", "h"}})["token"]);
  EXPECT_EQ(state(two, "h")["turns"].size(), 50u);
  one.wait_token(push(two, "more")["token"]);
  EXPECT_EQ(status_of(one, "h")["hash"], status_of(two, "h")["hash"]);
}

TEST_F(BackupCommand, a_window_of_the_history_holds_afterwards) {
  const std::string window = "[[spaces]]\nname = \"h\"\nhistory = \"window\"\n";
  NodeProcess a("a", window + "history_bytes = 1000000\n");
  a.start();
  const auto has_left = [&] {
    return a.call({{"command", "history"}, {"space", "h"}, {"limit", 1}}).contains("begins_ms");
  };
  const auto deadline = std::chrono::steady_clock::now() + Process::patience;
  for (int i = 0; !has_left() && std::chrono::steady_clock::now() < deadline; ++i) {
    push(a, i);
    write_to(a, "h", {{"op", "set"}, {"path", "/filler"}, {"value", std::string(10'000, 'x')}});
  }
  ASSERT_TRUE(has_left());
  // Trimming runs in the background. A wide window keeps its start for the rest of the test.
  a.call({{"command", "open"}, {"space", "h"}, {"history", "window"}, {"history_bytes", 1 << 30}});
  back_up(a);
  const json before = a.call({{"command", "history"}, {"space", "h"}, {"limit", 1000}});
  EXPECT_GE(before["events"].dump().size(), 875'000u);

  NodeProcess fresh("fresh", window + "history_bytes = 1073741824\n");
  restore(fresh);
  expect_history_holds(fresh, "all hash chains are intact");
  fresh.start();
  const json after = fresh.call({{"command", "history"}, {"space", "h"}, {"limit", 1000}});
  EXPECT_EQ(after["events"], before["events"]);
  EXPECT_EQ(after["begins_ms"], before["begins_ms"]);
  EXPECT_EQ(state(fresh, "h"), state(a, "h"));
}

TEST_F(BackupCommand, a_damaged_one_is_refused_before_anything_changes) {
  NodeProcess a("a", with_history), fresh("fresh");
  a.start();
  for (int i = 0; i < 20; ++i) push(a, std::string(3000, 'x') + std::to_string(i));
  back_up(a);
  const std::string whole = contents(file);
  EXPECT_THAT(done({"restore", "--check", file}).out, HasSubstr("intact: backup of a in cluster"));

  const auto refusal = [&](const std::string& bytes) {
    std::ofstream(file, std::ios::binary | std::ios::trunc) << bytes;
    const Finished checked = run({"restore", "--check", file});
    EXPECT_EQ(checked.exit_code, 1);
    const Finished refused = run({"restore", "--config", fresh.config(), file});
    EXPECT_EQ(refused.exit_code, 1);
    EXPECT_EQ(refused.err, checked.err);
    EXPECT_TRUE(!fs::exists(fresh.directory()) || fs::is_empty(fresh.directory()));
    return refused.err;
  };
  for (std::size_t size = 1; size < whole.size(); size += whole.size() / 10) {
    EXPECT_THAT(refusal(whole.substr(0, size)),
                AllOf(HasSubstr(file), HasSubstr("truncated at byte " + std::to_string(size))));
  }
  EXPECT_THAT(refusal(whole.substr(0, whole.size() - 1)), HasSubstr("truncated"));
  for (std::size_t at = 9; at < whole.size(); at += whole.size() / 10) {
    std::string flipped = whole;
    flipped[at] ^= 4;
    EXPECT_THAT(refusal(flipped), HasSubstr("corrupt at " + file)) << at;
  }
  EXPECT_THAT(refusal(whole + "x"), HasSubstr("trailing data after the end"));
  EXPECT_THAT(refusal("no backup at all"), HasSubstr("this file is not a Rejoin backup"));
  EXPECT_THAT(refusal(""), HasSubstr("this file is not a Rejoin backup"));
  EXPECT_THAT(refusal("RJNBAK3\n..."),
              HasSubstr("has format 3, but this release reads only formats 1 and 2"));
}

TEST_F(BackupCommand, goes_through_pipes) {
  NodeProcess a("a"), fresh("fresh");
  a.start();
  a.set("/x", 1);
  const std::string line = "'" + rejoin_program() + "' backup --socket '" + a.socket() + "' | '" +
                           rejoin_program() + "' restore --config '" + fresh.config() + "' -";
  ASSERT_EQ(std::system(line.c_str()), 0);
  fresh.start();
  EXPECT_EQ(fresh.exported(), json({{"x", 1}}));
}

TEST_F(BackupCommand, leaves_a_store_that_is_there_as_it_is) {
  NodeProcess a("a");
  a.start();
  a.set("/x", 1);
  back_up(a);
  const Finished refused = run({"restore", "--config", a.config(), file});
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.err, AllOf(HasSubstr("a store already exists"), HasSubstr("rejoin.db")));
  a.set("/x", 2);
  EXPECT_EQ(a.exported(), json({{"x", 2}}));
}

TEST_F(BackupCommand, says_what_is_wrong) {
  NodeProcess a("a");
  const Finished nobody = run({"backup", "--config", a.config(), file});
  EXPECT_EQ(nobody.exit_code, 1);
  EXPECT_FALSE(fs::exists(file));
  a.start();
  EXPECT_EQ(run({"backup", file}).exit_code, 1);  // there is no local node
  EXPECT_EQ(run({"restore", file}).exit_code, 2);
  const Finished full = run({"backup", "--config", a.config(), "/dev/full"});
  EXPECT_EQ(full.exit_code, 1);
  EXPECT_THAT(full.err, HasSubstr("disk_full at /dev/full"));
  const Finished absent = run({"restore", "--config", a.config(), directory.file("none")});
  EXPECT_EQ(absent.exit_code, 1);
  EXPECT_THAT(absent.err, HasSubstr("none"));
}

// A second one has to wait; when the first one's process is gone, so is what it held.
TEST_F(BackupCommand, one_is_made_at_a_time) {
  NodeProcess a("a");
  a.start();
  a.set("/x", 1);
  {
    auto first = node::AdminClient::connect(a.socket()).value();
    ASSERT_TRUE(first.call({{"command", "hold_files"}}).ok());
    const auto time = fs::last_write_time(a.directory() + "/rejoin.db");
    // Much more than what is otherwise folded into the file.
    for (int i = 0; i < 100; ++i) a.set("/x", std::string(100'000, 'x'));
    EXPECT_EQ(fs::last_write_time(a.directory() + "/rejoin.db"), time);
    EXPECT_TRUE(first.call({{"command", "hold_files"}}).ok()) << "it is held still";
    const Finished second = run({"backup", "--config", a.config(), file});
    EXPECT_EQ(second.exit_code, 1);
    EXPECT_THAT(second.err, HasSubstr("another backup is in progress"));
  }
  const auto deadline = std::chrono::steady_clock::now() + Process::patience;
  while (run({"backup", "--config", a.config(), file}).exit_code != 0) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
  }
}

TEST_F(BackupCommand, whoever_was_a_member_is_found_out_anew) {
  const std::string overlay = "listen = \"tcp://127.0.0.1:*\"\n[overlay]\n";
  NodeProcess a("a", overlay), fresh("fresh", overlay);
  a.start();
  a.set("/x", 1);
  back_up(a);
  restore(fresh);
  fresh.start();
  EXPECT_EQ(fresh.exported(), json({{"x", 1}}));
  const auto known = [&] { return fresh.call({{"command", "members"}})["members"]; };
  const auto deadline = std::chrono::steady_clock::now() + Process::patience;
  while (known().empty() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));  // it has yet to enter itself
  }
  const json members = known();
  ASSERT_EQ(members.size(), 1u) << members;
  EXPECT_EQ(members[0]["name"], "fresh");
}

TEST_F(BackupCommand, an_old_one_is_restored) {
  const std::string quick = NodeProcess::quick + std::string("forget_after_ms = 1\n");
  NodeProcess a("a"), fresh("b", "members = [\"a\", \"b\"]\n", quick);
  a.start();
  back_up(a);
  std::this_thread::sleep_for(std::chrono::milliseconds(5));
  const Finished restored = run({"restore", "--config", fresh.config(), file});
  EXPECT_EQ(restored.exit_code, 0);
  EXPECT_THAT(restored.out, HasSubstr("restored to"));
}

}  // namespace backup_command_test
}  // namespace rejoin
