// Running nodes that keep a window of a space's history.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "core/core.h"
#include "nodes.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/admin_client.h"
#include "storage/inspect.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace node_history_window_test {

using nlohmann::json;
using testing::HasSubstr;
using testing::SizeIs;

const SpaceOptions with_window{.durable = true,
                               .history = HistoryPolicy::window(milliseconds(300))};

Receipt put(Space& space, const std::string& key, const Value& value) {
  Receipt receipt = must(set(space, key, value));
  must(receipt.wait_durable(patience));
  return receipt;
}

json now_at(const Space& space) { return must(to_json(must(space.at(space.token().clock())))); }

// Writes now and then, until the first events have left.
Receipt put_until_it_moves(Space& space, const Clock& first) {
  Receipt last;
  EXPECT_TRUE(eventually([&] {
    last = put(space, "n", static_cast<std::int64_t>(last.dot().sequence));
    const auto start = must(space.history_start());
    return start && start->clock.includes(first);
  }));
  return last;
}

TEST(NodeHistoryWindow, keeps_what_was_set_long_ago_and_not_who_did) {
  TempDirectory directory;
  Clock old;
  {
    Node node = must(Node::open(quick_options("a", directory.path())));
    Space space = must(node.open_space("s", with_window));
    old = put(space, "old", "as ever").token().clock();
    const Receipt next = put(space, "n", 0);
    const Receipt last = put_until_it_moves(space, next.token().clock());
    EXPECT_EQ(now_at(space)["old"], "as ever");
    const auto reasons = must(space.why(must(Path::parse("/register:old"))));
    ASSERT_THAT(reasons, SizeIs(1));
    EXPECT_EQ(reasons[0].event, nullptr);
    EXPECT_EQ(reasons[0].origin.value, Value("as ever"));
    const auto early = space.at(old);
    ASSERT_FALSE(early);
    EXPECT_EQ(early.error().code, ErrorCode::expired);
    EXPECT_THAT(early.error().message, HasSubstr("begins at 20"));
    // What is within can be undone.
    const auto reverted = must(space.revert(last.dot()));
    EXPECT_EQ(reverted.reverted.cells, 1u);

    AdminClient client = must(AdminClient::connect(node.admin_socket()));
    const auto ask = [&](json request) {
      request["space"] = "s";
      return client.call(request);
    };
    const json why = must(ask({{"command", "why"}, {"path", "/register:old"}}));
    EXPECT_EQ(why["reasons"][0]["left"], true);
    EXPECT_TRUE(why.contains("begins_ms"));
    EXPECT_TRUE(must(ask({{"command", "history"}})).contains("begins_ms"));
    EXPECT_EQ(ask({{"command", "at"}, {"version", "2001-01-01T00:00:00Z"}}).error().code,
              ErrorCode::expired);
  }
  const std::vector<AuditedSpace> audited = must(audit(directory.path()));
  ASSERT_THAT(audited, SizeIs(1));
  EXPECT_EQ(audited[0].broken, "");
  EXPECT_TRUE(audited[0].start && audited[0].start->clock.includes(old));
  // It goes on as it was, also where nobody says so.
  Node node = must(Node::open(quick_options("a", directory.path())));
  Space space = must(node.open_space("s"));
  EXPECT_EQ(now_at(space)["old"], "as ever");
  const Receipt again = put(space, "old", "new");
  (void)put_until_it_moves(space, again.token().clock());
  EXPECT_EQ(now_at(space)["old"], "new");
}

// Nothing was followed so far: the next checkpoint brings all that is there.
TEST(NodeHistoryWindow, takes_the_place_of_a_whole_history) {
  TempDirectory directory;
  Node node = must(Node::open(quick_options("a", directory.path())));
  Space space = must(node.open_space("s", {.durable = true, .history = true}));
  const Receipt old = put(space, "old", "as ever");
  Receipt next;
  for (int i = 0; i < 40; ++i) next = put(space, "n", i);
  (void)must(node.open_space("s", with_window));
  EXPECT_EQ(must(to_json(must(space.at(old.token().clock()))))["old"], "as ever");
  (void)put_until_it_moves(space, next.token().clock());
  EXPECT_EQ(now_at(space)["old"], "as ever");
  // And back: what has left stays away.
  (void)must(node.open_space("s", {.durable = true, .history = true}));
  put(space, "n", 0);
  EXPECT_EQ(now_at(space)["old"], "as ever");
  EXPECT_EQ(space.at(old.token().clock()).error().code, ErrorCode::expired);
}

// Nobody has the events any more that led to the state which a new member takes over.
TEST(NodeHistoryWindow, of_a_new_member_begins_when_it_joins) {
  TempDirectory directory;
  Node a = must(Node::open(quick_options("a", directory.file("a"))));
  Space at_a = must(a.open_space("s", with_window));
  const Receipt old = put(at_a, "old", std::string(3000, 'x'));
  (void)put_until_it_moves(at_a, old.token().clock());
  Node b = must(Node::open(quick_options("b", directory.file("b"))));
  Space at_b = must(b.open_space("s", with_window));
  connect_all({&a, &b});
  must(at_b.wait_for(at_a.token(), patience));
  const auto reads = [&] {
    const auto past = at_b.at(at_b.token().clock());
    return past.ok() && must(to_json(*past)) == json::parse(must(at_b.export_json()));
  };
  EXPECT_TRUE(eventually(reads));
  put(at_b, "old", "new");
  EXPECT_TRUE(eventually(reads));
  EXPECT_EQ(now_at(at_b)["old"], "new");
}

TEST(NodeHistoryWindow, is_configured_by_days_and_bytes) {
  const auto options = [](const std::string& history) {
    return NodeOptions::from_toml("name = \"a\"\ndirectory = \"d\"\n[[spaces]]\nname = \"s\"\n" +
                                  history);
  };
  EXPECT_EQ(must(options("history = \"window\"\nhistory_days = 30\nhistory_bytes = 1000000000"))
                .spaces[0]
                .history,
            HistoryPolicy::window(std::chrono::hours(30 * 24), 1'000'000'000));
  const std::pair<const char*, const char*> wrong[] = {
      {"history = \"window\"", "config:5: spaces[0].history: a window requires history_days"},
      {"history = \"full\"\nhistory_days = 3", "config:6: spaces[0].history_days: applies only to"},
      {"history_bytes = 3000000", "config:5: spaces[0].history_bytes: applies only to"},
      {"history = \"window\"\nhistory_bytes = 3",
       "config:6: spaces[0].history_bytes: must be at least"},
      {"history = \"window\"\nhistory_days = 0", "config:6: spaces[0].history_days: expected"},
  };
  for (const auto& [history, message] : wrong) {
    const auto refused = options(history);
    ASSERT_FALSE(refused) << history;
    EXPECT_THAT(refused.error().to_string(), HasSubstr(message));
  }
}

TEST(NodeHistoryWindow, moves_while_its_space_is_dormant) {
  for (const bool restarts : {false, true}) {
    TempDirectory directory;
    NodeOptions options = quick_options("a", directory.path());
    options.dormant_after = milliseconds(20);
    options.awake_spaces_max = 1;
    std::optional<Node> node = must(Node::open(options));
    Clock written;
    {
      const SpaceOptions window{true, HistoryPolicy::window(milliseconds(1000))};
      Space space = must(node->open_space("s", window));
      written = put(space, "k", 1).token().clock();
    }
    ASSERT_TRUE(eventually([&] { return node->counters().spaces_suspended > 0; }));
    if (restarts) {
      node.reset();
      node = must(Node::open(options));
    }
    // Only the wake for the window can follow the first suspension.
    ASSERT_TRUE(
        eventually([&] { return node->counters().spaces_suspended >= (restarts ? 1 : 2); }));
    node.reset();
    const std::vector<AuditedSpace> audited = must(audit(directory.path()));
    ASSERT_THAT(audited, SizeIs(1));
    EXPECT_EQ(audited[0].broken, "");
    EXPECT_EQ(audited[0].events, 0u);
    EXPECT_TRUE(audited[0].start && audited[0].start->clock.includes(written));
  }
}

}  // namespace node_history_window_test
}  // namespace rejoin::node
