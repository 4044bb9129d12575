// Destroying content at every member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "nodes.h"
#include "readable_bytes.h"
#include "rejoin/crdt/history.h"
#include "rejoin/node/admin_client.h"
#include "storage/inspect.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace node_erase_test {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* secret = "the number is 4711 0815 7.3";

Path path(const char* text) { return must(Path::parse(text)); }

class NodeErase : public testing::Test {
 protected:
  struct Member {
    TempDirectory directory;
    std::unique_ptr<Node> node;
    std::unique_ptr<Space> space;
  };

  Member& start(const std::string& name, bool history) {
    Member& member = members[name];
    member.node =
        std::make_unique<Node>(must(Node::open(quick_options(name, member.directory.path()))));
    member.space = std::make_unique<Space>(
        must(member.node->open_space("s", {.durable = true, .history = history})));
    for (auto& [other, known] : members) {
      if (other != name && known.node) connect_all({member.node.get(), known.node.get()});
    }
    return member;
  }
  void stop(const std::string& name) {
    members[name].space.reset();
    members[name].node.reset();
  }
  static bool keeps(const Member& member, const std::string& text) {
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(member.directory.path())) {
      if (!entry.is_regular_file()) continue;
      if (readable_bytes(entry.path()).find(text) != std::string::npos) return true;
    }
    return false;
  }
  static std::vector<std::string> done(const Space& space) {
    std::vector<std::string> names;
    for (const Erasure& erasure : space.erasures()) {
      for (const auto& [member, time] : erasure.done) names.push_back(member);
    }
    return names;
  }
  static void write_secrets(Space& space) {
    must(space.transact({"ann", secret}, [](Transaction& t) -> Status {
      MapRef user = t.root().map("users").map("u17");
      if (auto set = user.reg("note").set(secret); !set) return set;
      if (auto typed = user.text("about").insert(0, secret); !typed) return typed;
      return t.root().reg("plan").set("walk");
    }));
  }

  std::map<std::string, Member> members;
};

TEST_F(NodeErase, every_member_does_so_and_says_so) {
  Space& a = *start("a", true).space;
  start("b", true);
  start("c", false);
  write_secrets(a);
  const Receipt last = must(set(a, "plan", "drive"));
  must(last.wait_on_peers(2, patience));
  EXPECT_TRUE(eventually([&] { return must(members["b"].space->missing_history()).empty(); }));
  for (const auto& [name, member] : members) EXPECT_TRUE(keeps(member, secret)) << name;
  stop("b");
  std::map<std::string, Heads> noted;
  for (const AuditedSpace& space : must(audit(members["b"].directory.path()))) {
    noted[space.name] = space.heads;
  }
  ASSERT_FALSE(noted["s"].empty());

  const Space::Erase erase = must(a.erase(path("/users/map:u17"), {"bob", "request 12"}));
  EXPECT_TRUE(eventually([&] { return done(a).size() == 2; }));
  const auto asked = a.erasures();
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].id, erase.id);
  EXPECT_EQ(asked[0].author, "bob");
  EXPECT_EQ(asked[0].note, "request 12");
  EXPECT_THAT(asked[0].open, ElementsAre("b"));
  start("b", true);  // it was away
  start("d", true);  // it never was there
  for (const auto& [name, member] : members) {
    EXPECT_TRUE(eventually([&] { return done(*member.space).size() == 4; })) << name;
    const auto has_all = [&] { return must(member.space->missing_history()).empty(); };
    EXPECT_TRUE(name == "c" || eventually(has_all)) << name;
    EXPECT_EQ(get(*member.space, "plan"), Value("drive"));
  }
  const auto past = must(a.history(path("/users/map:u17")));
  EXPECT_THAT(past, testing::SizeIs(testing::Ge(2u)));  // who wrote there, and who had it erased
  for (const char* name : {"a", "b", "c", "d"}) stop(name);
  for (const auto& [name, member] : members) EXPECT_FALSE(keeps(member, secret)) << name;
  for (const char* name : {"a", "b", "d"}) {
    const auto audited = must(audit(members[name].directory.path(), noted));
    ASSERT_EQ(audited.size(), 1u);
    EXPECT_EQ(audited[0].broken, "") << name;
    EXPECT_GT(audited[0].redacted, 0u) << name;
    if (name == std::string("a")) noted["s"] = audited[0].heads;  // all of them
  }
}

TEST_F(NodeErase, what_is_written_later_stays_and_can_be_looked_back_at) {
  Space& a = *start("a", true).space;
  write_secrets(a);
  must(a.erase(path("/users/u17/text:about")));
  ASSERT_TRUE(eventually([&] { return done(a).size() == 1; }));
  Clock version;
  const auto type = [&](std::size_t at, const char* text) {
    const Receipt receipt = must(a.transact([&](Transaction& t) {
      return t.root().map("users").map("u17").text("about").insert(at, text);
    }));
    must(receipt.wait_durable(patience));
    version = receipt.token().clock();
  };
  type(0, "tea");
  type(0, "likes ");
  type(9, " and cake");
  const Document past = must(a.at(version, path("/users/u17/text:about")));
  EXPECT_EQ(past.root().map("users").map("u17").text("about").to_string(), "likes tea and cake");
  EXPECT_EQ(get(a, "plan"), Value("walk"));
}

TEST_F(NodeErase, is_carried_out_after_a_restart) {
  write_secrets(*start("a", true).space);
  must(members["a"].space->erase(path("/map:users")));
  stop("a");
  Space& a = *start("a", true).space;
  EXPECT_TRUE(eventually([&] { return done(a).size() == 1; }));
  stop("a");
  EXPECT_FALSE(keeps(members["a"], secret));
}

TEST_F(NodeErase, refuses_what_it_cannot_erase) {
  Space& a = *start("a", true).space;
  for (const char* place : {"/", "/map:rejoin.erasures", "/set:tags/element:x"}) {
    const auto erased = a.erase(path(place));
    ASSERT_FALSE(erased.ok()) << place;
    EXPECT_EQ(erased.error().code, ErrorCode::invalid_argument) << place;
  }
  EXPECT_THAT(a.erasures(), IsEmpty());
  write_secrets(a);
  const Receipt receipt = must(set(a, "plan", "x"));
  must(receipt.wait_durable(patience));
  const Dot event = must(a.history(path("/users/map:u17"))).front().event->id();
  must(a.erase(path("/map:users")));
  ASSERT_TRUE(eventually([&] { return done(a).size() == 1; }));
  EXPECT_EQ(a.revert(event).error().code, ErrorCode::expired);
}

// A damaged store that was moved away may hold it, too.
TEST_F(NodeErase, is_not_said_to_be_done_while_a_copy_lies_beside) {
  Member& member = start("a", true);
  const std::string copy = member.directory.file("rejoin.db.corrupt-1");
  std::filesystem::create_directory(copy);
  write_secrets(*member.space);
  must(member.space->erase(path("/map:users")));
  const auto is_erased = [&] {
    const auto past = must(member.space->history(path("/map:users")));
    return std::ranges::any_of(past, [](const PastEvent& one) { return one.event->is_redacted(); });
  };
  ASSERT_TRUE(eventually(is_erased));
  stop("a");
  EXPECT_THAT(done(*start("a", true).space), IsEmpty());
  stop("a");
  std::filesystem::remove(copy);
  Space& space = *start("a", true).space;
  EXPECT_TRUE(eventually([&] { return done(space).size() == 1; }));
}

TEST_F(NodeErase, over_the_admin_socket) {
  Member& member = start("a", true);
  write_secrets(*member.space);
  auto client = must(AdminClient::connect(member.node->admin_socket()));
  const auto erased = must(client.call({{"command", "erase"},
                                        {"space", "s"},
                                        {"path", "/users/u17"},
                                        {"author", "ann"},
                                        {"wait", {{"durable", true}}}}));
  ASSERT_TRUE(eventually([&] { return done(*member.space).size() == 1; }));
  const auto told = must(client.call({{"command", "erasures"}, {"space", "s"}}))["erasures"];
  ASSERT_EQ(told.size(), 1u);
  EXPECT_EQ(told[0]["erasure"], erased["erasure"]);
  EXPECT_EQ(told[0]["author"], "ann");
  EXPECT_TRUE(told[0]["done_ms"].contains("a"));
}

}  // namespace node_erase_test
}  // namespace rejoin::node
