// What clients of a node ask takes time in proportion to what it is about: every operation of the
// admin socket, and every command. A new one has to have a line here.
#include "../growth.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "admin_lines.h"
#include "nodes.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/agent/budget.h"
#include "rejoin/crdt/document.h"
#include "server/operations/operations.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace growth_test {

using nlohmann::json;

// The names that a refusal lists behind "expected one of".
std::set<std::string> known_in(const std::string& message) {
  const std::string before = "expected one of ";
  std::istringstream text(message.substr(message.find(before) + before.size()));
  std::set<std::string> names;
  for (std::string name; std::getline(text, name, ',');)
    names.insert(name.substr(name.find_first_not_of(' ')));
  return names;
}

// ---- Operations ----

struct Operation {
  const char* name;  // of what is measured
  std::function<json(std::size_t)> make;
  std::function<json(std::size_t)> before = nullptr;  // done as often, and not measured
};

std::string place(const char* type, std::size_t i) {
  return std::string("/m/") + type + "k" + std::to_string(i);
}
json turn(std::size_t i) {
  return {{"id", "t" + std::to_string(i)}, {"role", "user"}, {"content", "hello"}};
}

json set(std::size_t i) { return {{"op", "set"}, {"path", place("", i)}, {"value", i}}; }
json add(std::size_t i) { return {{"op", "add"}, {"path", place("counter:", i)}}; }
json include(std::size_t i) { return {{"op", "include"}, {"path", "/set:s"}, {"value", i}}; }
json push(std::size_t i) { return {{"op", "push"}, {"path", "/list:l"}, {"value", i}}; }
json push_map(std::size_t i) {
  return {{"op", "push"}, {"path", "/list:l"}, {"value", {{"a", i}}}};
}
json put_object(std::size_t i) {
  return {{"op", "put"}, {"path", place("", i)}, {"value", {{"a", i}, {"b", {1, 2}}}}};
}

// An operation with these fields, and its number for each #.
std::function<json(std::size_t)> op(const char* name, const std::string& fields) {
  return [=](std::size_t i) {
    std::string text;
    for (const char c : fields) text += c == '#' ? std::to_string(i) : std::string(1, c);
    json operation = json::parse("{" + text + "}");
    operation["op"] = name;
    return operation;
  };
}
std::function<json(std::size_t)> both(const auto& first, const auto& second) {
  return [=](std::size_t i) {
    return json{{"op", "when"}, {"if", json::array()}, {"ops", {first(i), second(i)}}};
  };
}

const std::string a_node = R"("path": "/t", "name": "n#")";
const std::string a_worker = R"("session": "s", "step": "s#", "worker": "w")";
const auto expire = op("expire", R"("path": "/m/k#", "at_ms": 1#)");
const auto splice = op("splice", R"("path": "/t", "text": "ab")");
const auto create_node = op("create_node", a_node);
const auto set_score = op("set_score", R"("path": "/z", "member": "m#", "score": #)");
const auto plan = op("plan", R"("session": "s", "step": "s#")");
const auto claim = op("claim", a_worker + R"(, "for_ms": 9000000)");
const auto fund = op("fund", R"("path": "/b", "amount": 1)");
const auto grant = op("grant", R"("path": "/b", "amount": 1, "for_ms": 9000000)");
const auto transfer =
    op("transfer", R"("path": "/b/pool", "amount": 1, "to": ")" + std::string(32, 'a') + '"');

const Operation operations[] = {
    {"pop", op("pop", R"("path": "/l")"), push_map},
    {"delete", op("delete", R"("path": "/m/k#")"), both(&set, expire)},
    {"when", op("when", R"("if": [{"path": "/m/k#", "equals": #}], "ops": [])"), set},
    {"expire", expire, set},
    {"persist", op("persist", R"("path": "/m/k#")"), both(&set, expire)},
    {"splice", splice},
    {"mark", op("mark", R"("path": "/t#", "begin": 0, "end": 1, "name": "b", "value": 1)"),
     op("splice", R"("path": "/t#", "text": "ab")")},
    {"create_node", create_node},
    {"move_node", op("move_node", a_node), create_node},
    {"remove_node", op("remove_node", a_node), create_node},
    {"within_node", op("within_node", a_node + R"(, "ops": [{"op": "add", "path": "/n"}])"),
     create_node},
    {"set_score", set_score},
    {"add_score", op("add_score", R"("path": "/z", "member": "m#")"), set_score},
    {"remove_member", op("remove_member", R"("path": "/z", "member": "m#")"), set_score},
    {"rank_after_each_write",
     both(set_score, op("when", R"("if": [{"path": "/z", "as": "rank", "member": "m#", )"
                                R"("equals": #}], "ops": [])"))},
    {"add_float", op("add_float", R"("path": "/f#", "amount": 0.25)")},
    {"set_float", op("set_float", R"("path": "/f#", "value": 0.25)")},
    {"bound", op("bound", R"("path": "/b#", "value": 1)")},
    {"transfer", transfer, fund},
    {"ask", op("ask", R"("path": "/b/pool", "amount": 1#)"), both(fund, transfer)},
    {"summarize", op("summarize", R"("session": "s#", "content": "c")"),
     op("turn", R"("session": "s#", "turn": )" + turn(0).dump())},
    {"plan", plan},
    {"claim", claim, plan},
    {"complete", op("complete", a_worker + R"(, "attempt": 1, "value": 1)"), both(plan, claim)},
    {"fail", op("fail", a_worker + R"(, "attempt": 1, "value": 1)"), both(plan, claim)},
    {"decide", op("decide", R"("session": "s", "question": "q#", "choice": "c", "author": "a")")},
    {"fund", fund},
    {"grant", grant, fund},
    {"spend", op("spend", R"("path": "/b", "grant": "", "amount": 1)"), both(fund, grant)},
    {"close_grant", op("close_grant", R"("path": "/b", "grant": "")"), both(fund, grant)},
    {"reclaim", op("reclaim", R"("path": "/b#")"), op("fund", R"("path": "/b#", "amount": 1)")},
    {"set", set},
    {"clear",
     [](std::size_t i) {
       return json{{"op", "clear"}, {"path", place("", i)}};
     },
     set},
    {"add", add},
    {"add_to_one",
     [](std::size_t) {
       return json{{"op", "add"}, {"path", "/counter:c"}};
     }},
    {"reset",
     [](std::size_t i) {
       return json{{"op", "reset"}, {"path", place("counter:", i)}};
     },
     add},
    {"flag",
     [](std::size_t i) {
       return json{{"op", "flag"}, {"path", place("enable_flag:", i)}, {"on", true}};
     }},
    {"include", include},
    {"exclude",
     [](std::size_t i) {
       return json{{"op", "exclude"}, {"path", "/set:s"}, {"value", i}};
     },
     include},
    {"push", push},
    {"push_maps", push_map},
    {"push_to_a_log",
     [](std::size_t i) {
       return json{{"op", "push"}, {"path", "/log:l"}, {"value", i}};
     }},
    {"insert",
     [](std::size_t i) {
       return json{{"op", "insert"}, {"path", "/list:l"}, {"index", 0}, {"value", i}};
     }},
    {"replace",
     [](std::size_t i) {
       return json{{"op", "replace"}, {"path", "/list:l"}, {"index", i / 2}, {"value", -1}};
     },
     push},
    {"move",
     [](std::size_t i) {
       return json{{"op", "move"}, {"path", "/list:l"}, {"from", i / 2}, {"to", i}};
     },
     push},
    {"erase",
     [](std::size_t) {
       return json{{"op", "erase"}, {"path", "/list:l"}, {"index", 0}};
     },
     push},
    {"within",
     [](std::size_t i) {
       return json{{"op", "within"},
                   {"path", "/list:l"},
                   {"index", i},
                   {"ops", {{{"op", "set"}, {"path", "/b"}, {"value", i}}}}};
     },
     push_map},
    {"put",
     [](std::size_t i) {
       return json{{"op", "put"}, {"path", place("", i)}, {"value", i}};
     }},
    {"put_objects", put_object},
    {"put_again", put_object, put_object},
    {"create",
     [](std::size_t i) {
       return json{{"op", "create"}, {"path", place("", i)}};
     }},
    {"remove",
     [](std::size_t i) {
       return json{{"op", "remove"}, {"path", place("register:", i)}};
     },
     set},
    {"remove_maps",
     [](std::size_t i) {
       return json{{"op", "remove"}, {"path", place("map:", i)}};
     },
     put_object},
    {"import",
     [](std::size_t i) {
       return json{{"op", "import"}, {"path", place("", i)}, {"json", {{"a", i}}}};
     }},
    {"turn",
     [](std::size_t i) {
       return json{{"op", "turn"}, {"session", "s"}, {"turn", turn(i)}};
     }},
    {"turn_once",
     [](std::size_t i) {
       return json{{"op", "turn"}, {"session", "s"}, {"once", true}, {"turn", turn(i)}};
     }},
    {"step",
     [](std::size_t i) {
       return json{
           {"op", "step"}, {"session", "s"}, {"step", "s" + std::to_string(i)}, {"status", "done"}};
     }},
    {"usage",
     [](std::size_t) {
       return json{{"op", "usage"}, {"session", "s"}, {"calls", 1}};
     }},
    {"preference",
     [](std::size_t i) {
       return json{
           {"op", "preference"}, {"session", "s"}, {"name", "p" + std::to_string(i)}, {"value", i}};
     }},
};

Status apply(Document& document, std::uint64_t time, const json& requested) {
  Transaction transaction = document.begin({HybridTime{time}, "", ""});
  Status applied = apply_operations(transaction, requested);
  if (applied.ok()) transaction.commit();
  return applied;
}

json many(const std::function<json(std::size_t)>& make, std::size_t n) {
  json all = json::array();
  for (std::size_t i = 0; make && i < n; ++i) all.push_back(make(i));
  return all;
}

Growth growth_of(const Operation& operation) {
  return {operation.name,
          [operation](std::size_t n) {
            Document document{ReplicaId::from_words(1, 1)};
            must(apply(document, 1, many(operation.before, n)));
            json requested = many(operation.make, n);
            const auto grants = agent::BudgetView(document.root().map("b")).grants();
            for (std::size_t i = 0; i < grants.size(); ++i) requested[i]["grant"] = grants[i].id;
            return seconds_of([&] { must(apply(document, 2, requested)); });
          },
          in_proportion};
}

std::vector<Growth> all_growths() {
  std::vector<Growth> all;
  for (const Operation& operation : operations) all.push_back(growth_of(operation));
  return all;
}

class Operations : public testing::TestWithParam<Growth> {};

TEST_P(Operations, grow_with_their_number) { EXPECT_TRUE(grows_within_bound(GetParam(), 500)); }

INSTANTIATE_TEST_SUITE_P(all, Operations, testing::ValuesIn(all_growths()), name_of);

TEST(Operations, are_all_tried) {
  Document document{ReplicaId::from_words(1, 1)};
  const Status unknown = apply(document, 1, json::array({json{{"op", "none"}}}));
  ASSERT_FALSE(unknown.ok());
  std::set<std::string> tried;
  for (const Operation& operation : operations) tried.insert(operation.make(0)["op"]);
  EXPECT_EQ(tried, known_in(unknown.error().message));
}

// ---- Commands ----

// A node with n things of several kinds.
class FullNode {
 public:
  explicit FullNode(std::size_t n) {
    NodeOptions options = quick_options("a", directory_.path());
    options.spaces = {SpaceConfig{.name = "s", .history = true}};
    node_.emplace(must(Node::open(options)));
    constexpr std::size_t batch = 500;
    for (std::size_t at = 0; at < n; at += batch) {
      json requested = json::array();
      for (std::size_t i = at; i < at + batch; ++i) {
        requested.push_back(set(i));
        requested.push_back(push_map(i));
        requested.push_back({{"op", "turn"}, {"session", "s"}, {"turn", turn(i)}});
        requested.push_back({{"op", "push"}, {"path", "/openai/t"}, {"value", turn(i).dump()}});
      }
      last_ = ask({{"command", "apply"},
                   {"space", "s"},
                   {"ops", requested},
                   {"wait", {{"durable", true}}}});
    }
    // More than are undone.
    for (int i = 0; n > 0 && i < 450; ++i) {
      ask({{"command", "apply"},
           {"space", "s"},
           {"author", "ann"},
           {"ops", json::array({{{"op", "set"}, {"path", "/undone/x"}, {"value", i}}})}});
    }
    last_ = ask({{"command", "apply"},
                 {"space", "s"},
                 {"ops", json::array({set(3)})},
                 {"wait", {{"durable", true}}}});
  }

  json ask(const json& request) { return json::parse(answer(request.dump())); }
  std::string answer(const std::string& line) {
    if (!client_) client_.emplace(directory_.file("admin.sock"));
    client_->send(line + "\n");
    std::string response = client_->receive();
    // These two occupy their connection.
    const bool holds_files = line.find("\"hold_files\"") != std::string::npos;
    if (holds_files) client_->close();
    if (holds_files || line.find("\"watch\"") != std::string::npos) client_.reset();
    return response;
  }
  std::string event() const {
    return last_["dot"]["replica"].get<std::string>() + ":" +
           std::to_string(last_["dot"]["sequence"].get<std::uint64_t>());
  }
  std::string token() const { return last_["token"]; }

 private:
  TempDirectory directory_;
  std::optional<Node> node_;
  std::optional<AdminLines> client_;
  json last_;
};

struct Command {
  const char* name;
  std::function<json(const FullNode&)> fields = [](const FullNode&) { return json::object(); };
  bool is_refused = false;  // here, where there is but one node, and no overlay
};

json at(const char* path) { return {{"space", "s"}, {"path", path}}; }
json of_space(const FullNode&) { return {{"space", "s"}}; }

// Each of something that is the same however much else is there.
const Command commands[] = {
    {"status"},
    {"commands"},
    {"hello"},
    {"whoami"},
    {"ticket", {[](const FullNode&) { return json::object(); }}, true},
    {"load_access",
     [](const FullNode&) {
       return json{{"config", "name = 'a'"}};
     }},
    {"read",
     [](const FullNode&) {
       return json::parse(R"({"space": "s", "paths": ["/m/k3", {"path": "/l", "from": -2}]})");
     }},
    {"traffic"},
    {"metrics"},
    {"health"},
    {"stop", {[](const FullNode&) { return json::object(); }}, true},
    {"link",
     [](const FullNode&) {
       return json{{"peer", "b"}, {"up", true}};
     }},
    {"connect",
     [](const FullNode&) {
       return json{{"peer", "b"}, {"endpoint", "none"}};
     },
     true},
    {"members"},
    {"wait_members",
     [](const FullNode&) {
       return json{{"space", "s"}};
     },
     true},
    {"best_node",
     [](const FullNode&) {
       return json{{"session", "s"}};
     }},
    {"remove_member",
     [](const FullNode&) {
       return json{{"member", "b"}};
     },
     true},
    {"admit_member",
     [](const FullNode&) {
       return json{{"member", "b"}};
     },
     true},
    {"merge_cluster",
     [](const FullNode&) {
       return json{{"peer", "b"}};
     },
     true},
    {"devices"},
    {"invite_device",
     [](const FullNode&) {
       return json{{"name", "b"}};
     },
     true},
    {"revoke_device",
     [](const FullNode&) {
       return json{{"name", "b"}};
     },
     true},
    {"remove_device",
     [](const FullNode&) {
       return json{{"name", "b"}};
     },
     true},
    {"confirm_restore", [](const FullNode&) { return json::object(); }, true},
    {"reclaim_rights",
     [](const FullNode&) {
       return json{{"space", "s"}, {"path", "/absent"}, {"holder", "b"}};
     },
     true},
    {"reclaim_ownership",
     [](const FullNode&) {
       return json{{"space", "s"}};
     }},
    {"held"},
    {"reapply_held",
     [](const FullNode&) {
       return json{{"space", "s"}, {"write", "absent"}};
     },
     true},
    {"discard_held",
     [](const FullNode&) {
       return json{{"space", "s"}, {"write", "absent"}};
     },
     true},
    {"upload",
     [](const FullNode&) {
       return json{{"space", "s"}, {"data", "no base64"}};
     },
     true},
    {"download",
     [](const FullNode&) {
       return json{{"space", "s"}, {"reference", "none"}};
     },
     true},
    {"attachment",
     [](const FullNode&) {
       return json{{"space", "s"}, {"reference", "none"}};
     },
     true},
    {"require_attachment",
     [](const FullNode&) {
       return json{{"space", "s"}, {"reference", "none"}};
     },
     true},
    {"attachment_devices",
     [](const FullNode&) {
       return json{{"space", "s"}, {"reference", "none"}};
     },
     true},
    {"open", of_space},
    {"close_space",
     [](const FullNode&) {
       return json{{"space", "absent"}};
     },
     true},
    {"delete_space",
     [](const FullNode&) {
       return json{{"space", "absent"}};
     },
     true},
    {"drop_space",
     [](const FullNode&) {
       return json{{"space", "s"}, {"peer", "absent"}};
     },
     true},
    {"repair_space",
     [](const FullNode&) {
       return json{{"space", "s"}, {"peer", "absent"}};
     },
     true},
    {"remove_in_steps", [](const FullNode&) { return at("/m/register:k9"); }},
    {"spaces"},
    {"children", [](const FullNode&) { return at("/sessions"); }},
    {"export", [](const FullNode&) { return at("/m/k3"); }},
    {"apply",
     [](const FullNode&) {
       return json{{"space", "s"}, {"ops", json::array({set(3)})}};
     }},
    {"token", of_space},
    {"wait_token",
     [](const FullNode& node) {
       return json{{"token", node.token()}};
     }},
    {"wait_receipt",
     [](const FullNode& node) {
       return json{{"space", "s"}, {"token", node.token()}, {"wait", {{"durable", true}}}};
     }},
    {"history", [](const FullNode&) { return at("/m/register:k3"); }},
    {"why", [](const FullNode&) { return at("/m/register:k3"); }},
    {"at",
     [](const FullNode& node) {
       json fields = at("/m/register:k3");
       fields["version"] = node.token();
       return fields;
     }},
    {"diff",
     [](const FullNode& node) {
       json fields = at("/m/register:k3");
       fields["from"] = node.token();
       return fields;
     }},
    {"feed",
     [](const FullNode& node) {
       return json{{"space", "s"}, {"cursor", node.token()}};
     }},
    {"sessions", of_space},
    {"threads", of_space},
    {"thread", [](const FullNode&) { return at("/openai/t"); }},
    {"writers", of_space},
    {"branches", [](const FullNode&) { return at("/m/register:k3"); }},
    {"preview_revert",
     [](const FullNode& node) {
       return json{{"space", "s"}, {"event", node.event()}};
     }},
    {"revert",
     [](const FullNode& node) {
       return json{{"space", "s"}, {"event", node.event()}};
     }},
    {"undo",
     [](const FullNode&) {
       return json{{"space", "s"}, {"path", "/undone"}, {"author", "ann"}};
     }},
    // Of somebody who has undone nothing.
    {"redo",
     [](const FullNode&) {
       return json{{"space", "s"}, {"path", "/undone"}, {"author", "bob"}};
     },
     true},
    {"watch", [](const FullNode&) { return at("/m/k3"); }},
    {"create_index",
     [](const FullNode&) {
       return json::parse(R"({"space": "s", "index": "i",
                              "definition": {"path": "/m/*", "fields": {"n": "/"}}})");
     }},
    {"search",
     [](const FullNode&) {
       return json::parse(R"({"space": "s", "index": "i", "filter": {"n": {"$gt": 100}},
                              "order": "-n", "timeout_ms": 60000})");
     }},
    {"drop_index",
     [](const FullNode&) {
       return json{{"space", "s"}, {"index", "i"}};
     }},
    {"indexes", of_space},
    {"erasures", of_space},
    {"hold_files"},
    // Its work is done by another thread, at its leisure.
    {"erase", [](const FullNode&) { return at("/m/register:k7"); }},
};

// The processor time of the threads that run commands.
double server_seconds() {
  double seconds = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    if (!name.starts_with("server-")) continue;
    // The clock of a thread by its ID, as pthread_getcpuclockid() makes it on Linux.
    const clockid_t clock = ~std::stoi(task.path().filename()) * 8 + 6;
    timespec used{};
    EXPECT_EQ(clock_gettime(clock, &used), 0);
    seconds += static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) * 1e-9;
  }
  EXPECT_GT(seconds, 0);
  return seconds;
}

// Pins this thread, and those that it starts. In a virtual machine, waking a thread on another core
// can cost ten times as much as a command, and only one of two nodes may pay that.
class OnOneCore {
 public:
  OnOneCore() {
    EXPECT_EQ(sched_getaffinity(0, sizeof(allowed_), &allowed_), 0);
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(sched_getcpu()), &one);
    EXPECT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
  }
  ~OnOneCore() { sched_setaffinity(0, sizeof(allowed_), &allowed_); }

 private:
  cpu_set_t allowed_{};
};

TEST(Commands, take_no_longer_where_more_is_there) {
  const OnOneCore pinned;
  FullNode few(500);
  FullNode many(5000);
  constexpr int times = 20;
  const auto seconds = [&](FullNode& node, const Command& command) {
    json request = command.fields(node);
    request["command"] = command.name;
    const std::string line = request.dump();
    const json first = json::parse(node.answer(line));
    EXPECT_NE(first["ok"], command.is_refused) << line << "\n" << first;
    const double before = server_seconds();
    for (int i = 0; i < times; ++i) node.answer(line);
    return server_seconds() - before;
  };
  for (const Command& command : commands) {
    // Time is reliable here: a repeated command finds its data in the caches on both nodes.
    EXPECT_TRUE(time_grows_within_bound(
        {command.name, [&](std::size_t n) { return seconds(n == 500 ? few : many, command); },
         all_the_same},
        500));
  }
}

TEST(Commands, are_all_tried) {
  FullNode node(0);
  const json answer = node.ask({{"command", "none"}});
  std::set<std::string> tried;
  for (const Command& command : commands) tried.insert(command.name);
  EXPECT_EQ(tried, known_in(answer["error"]["message"]));
}

}  // namespace growth_test
}  // namespace rejoin::node
