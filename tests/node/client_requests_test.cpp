// What clients in other languages build on: reads of several paths, conditions, results, repeating.
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "nodes.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/admin_client.h"
#include "server/operations/calls.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace client_requests_test {

using nlohmann::json;

class ClientRequests : public testing::Test {
 protected:
  ClientRequests() { must(ask("open", R"("history": "full")")); }

  Result<json> ask(const std::string& command, const std::string& fields = "") {
    json request = json::parse("{" + fields + "}");
    request.update({{"command", command}, {"space", "s"}});
    return client.call(request, patience);
  }
  json apply(const std::string& operations, const std::string& more = "") {
    return must(ask("apply", "\"ops\": [" + operations + "]" + more));
  }
  json read(const std::string& query) {
    return must(ask("read", "\"paths\": [" + query + "]"))["results"][0]["value"];
  }
  std::string shown() { return must(ask("export"))["json"].dump(); }
  static std::string once(int number) {
    return R"(, "once": {"client": "c", "number": )" + std::to_string(number) + "}";
  }
  bool files_have(const std::string& text) const {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(directory.path())) {
      if (!entry.is_regular_file()) continue;
      std::ifstream in(entry.path(), std::ios::binary);
      if (std::string(std::istreambuf_iterator<char>(in), {}).find(text) != std::string::npos)
        return true;
    }
    return false;
  }

  TempDirectory directory;
  Node node = must(Node::open(quick_options("a", directory.path())));
  AdminClient client = must(AdminClient::connect(node.admin_socket()));
};

TEST_F(ClientRequests, read_gives_parts_of_lists_and_maps) {
  apply(R"({"op": "import", "json": {"l": [1, {"a": 2}, null, [3]], "z": null,
                                     "m": {"a1": {"h": 1}, "a2": {}, "b": {"h": 3}, "c": 4}}})");
  EXPECT_EQ(must(ask("read", R"("paths": ["/z", "/none", "/list:z"])"))["results"].dump(),
            R"([{"type":"register","value":null},null,null])");
  const std::pair<const char*, const char*> answers[] = {
      {R"({"path": "/l", "from": -3})", R"([{"a":2},null,[3]])"},
      {R"({"path": "/l", "from": -99, "to": 1})", "[1]"},
      {R"({"path": "/l", "from": 3, "to": 1})", "[]"},
      {R"({"path": "/l", "as": "size"})", "4"},
      {R"({"path": "/m", "as": "names", "prefix": "a"})", R"(["a1","a2"])"},
      {R"({"path": "/m", "as": "size", "after": "a1"})", "3"},
      {R"({"path": "/m", "before": "c", "from": -1})", R"({"b":{"h":3}})"},
      {R"({"path": "/m", "each": "/h"})", R"({"a1":1,"b":3})"}};
  for (const auto& [query, answer] : answers) EXPECT_EQ(read(query).dump(), answer) << query;
}

TEST_F(ClientRequests, a_wrong_read_says_why) {
  apply(R"({"op": "set", "path": "/r", "value": ")" + std::string(1 << 20, 'x') + "\"}");
  const std::pair<std::string, const char*> refusals[] = {
      {"7", "an array"},
      {"[7]", "path 1"},
      {R"([{"path": "/r", "as": "x"}])", "one of value"},
      {R"([{"path": "/r", "from": 1}])", "apply to a register"},
      {R"([{"path": "/", "as": "spans"}])", "apply to a map"},
      {R"(["/set:a/b"])", "must be a map"},
      {json(std::vector<std::string>(1000, "/r")).dump(), "512 MiB"}};
  for (const auto& [paths, words] : refusals) {
    const std::string message = ask("read", "\"paths\": " + paths).error().message;
    EXPECT_NE(message.find(words), std::string::npos) << message;
  }
}

TEST_F(ClientRequests, nothing_is_written_unless_all_conditions_hold) {
  const std::string add = R"({"op": "add", "path": "/n"})";
  apply(add, R"(, "if": [{"path": "/n", "exists": false}])");
  const auto refused = ask("apply", "\"ops\": [" + add + R"(], "if": [
      {"path": "/n", "equals": 1}, {"path": "/none", "equals": null}])");
  EXPECT_EQ(refused.error().where, "/none");
  apply(add + R"(, {"op": "when", "if": [{"path": "/n", "equals": 1}], "ops": [],
                    "else": [{"op": "add", "path": "/other"}]})");
  EXPECT_EQ(shown(), R"({"n":2,"other":1})");
  apply(
      R"({"op": "include", "path": "/e", "value": 1}, {"op": "include", "path": "/e", "value": 2})");
  apply(add, R"(, "if": [{"path": "/e", "equals": [2, 1]}, {"path": "/counter:no", "equals": 0},
                         {"path": "/list:no", "as": "size", "equals": 0}])");
}

TEST_F(ClientRequests, pop_gives_its_element) {
  const std::string pop = R"({"op": "pop", "path": "/l"})";
  apply(R"({"op": "push", "path": "/l", "values": [null, 5, {"a": 1}]},
           {"op": "erase", "path": "/l", "index": -2, "from_end": true})");
  EXPECT_EQ(ask("apply", R"("ops": [{"op": "pop", "path": "/l", "index": -3}])").error().code,
            ErrorCode::out_of_range);
  EXPECT_EQ(apply(pop + "," + pop + "," + pop)["results"].dump(),
            R"([{"value":{"a":1}},{"value":null},null])");
}

TEST_F(ClientRequests, a_repeated_write_is_done_once_even_after_an_undo_and_shows_nowhere) {
  const std::string add = R"({"op": "add", "path": "/n"})";
  const std::string guarded = once(2) + R"(, "if": [{"path": "/n", "exists": false}])";
  json first = apply(add, guarded);
  EXPECT_EQ(first.erase("exclusive"), 1U) << "a repeat runs nothing, and does not have it";
  first["repeated"] = true;
  EXPECT_EQ(apply(add, guarded), first);
  EXPECT_EQ(apply(add, once(2)), first);
  EXPECT_EQ(shown(), R"({"n":1})");
  EXPECT_EQ(ask("apply", R"("ops": [])" + once(1)).error().code, ErrorCode::expired);
  for (const char* command : {"children", "history", "why", "feed"}) {
    EXPECT_EQ(must(ask(command)).dump().find("rejoin."), std::string::npos) << command;
  }
  EXPECT_EQ(must(ask("undo"))["cells"], 1);
  EXPECT_EQ(apply(add, guarded)["repeated"], true);
  EXPECT_EQ(shown(), "{}");
}

TEST(Calls, are_remembered_for_an_hour_and_not_for_ever) {
  Document document(ReplicaId::from_words(1, 2));
  constexpr std::uint64_t an_hour = 600;  // clients
  for (std::uint64_t i = 0; i < 10 * an_hour; ++i) {
    const std::uint64_t now_ms = i * calls_kept_for.count() / an_hour;
    Transaction t = document.begin({HybridTime::from_millis(now_ms)});
    must(remember(t.root(), {std::to_string(i), 1}, {}, static_cast<std::int64_t>(now_ms)));
    t.commit();
    ASSERT_TRUE(must(recall(document.root(), {std::to_string(i - std::min(i, an_hour)), 1})));
    ASSERT_LT(document.cell_count(), an_hour * 5 / 4);
  }
}

TEST_F(ClientRequests, erasing_reaches_results_expiries_and_what_was_set_aside) {
  const std::string secret = "Zq7-Xw4_Kv9.Jy2";
  const std::string name = "Hb3-Tn8_Gd5";  // stays in a tombstone, and in no event
  const std::string path = R"("path": "/u/list:)" + name + "\"";
  apply(R"({"op": "push", "values": [")" + secret + "\", \"" + secret + "\"], " + path + "}");
  apply(R"({"op": "pop", )" + path + "}", once(1));
  apply(R"({"op": "expire", "in_ms": 9000000, )" + path + R"(},
           {"op": "expire", "path": "/u", "in_ms": 0}, {"op": "add", "path": "/u/n"})",
        R"(, "wait": {"durable": true})");
  ASSERT_TRUE(files_have(secret));
  must(ask("erase", path));
  ASSERT_TRUE(eventually([&] { return must(ask("erasures"))["erasures"][0]["open"].empty(); }));
  for (const auto& step : must(must(node.open_space("s")).feed({})).steps) {
    EXPECT_EQ(step.event->encoded().find(secret), std::string::npos);
    EXPECT_EQ(step.event->encoded().find(name), std::string::npos);
  }
  EXPECT_FALSE(files_have(secret));
  EXPECT_EQ(read(R"("/u")").dump(), R"({"n":1})");
}

TEST_F(ClientRequests, a_watcher_hears_of_an_expiry_and_undo_brings_it_back) {
  const Node absent = must(Node::open(quick_options("b")));  // so nothing is removed
  node.set_link("b", false);
  must(node.connect("b", absent.listen_endpoint()));
  apply(R"({"op": "add", "path": "/n"})");
  AdminClient watcher = must(AdminClient::connect(node.admin_socket()));
  must(watcher.call({{"command", "watch"}, {"space", "s"}}));
  apply(R"({"op": "expire", "path": "/n", "in_ms": 20})", once(1));
  EXPECT_EQ(must(watcher.next()).dump(), R"({"path":"/counter:n","removed":true})");
  must(ask("undo"));
  EXPECT_EQ(must(watcher.next()).dump(), R"({"path":"/counter:n","value":1})");
}

TEST_F(ClientRequests, sessions_are_worked_on_and_read_as_the_library_does) {
  json results = apply(R"(
      {"op": "turn", "session": "s", "turn": {"role": "user", "content": "a"}},
      {"op": "turn", "session": "s", "turn": {"role": "user", "content": "b"}},
      {"op": "summarize", "session": "s", "content": "so far", "keep": 1},
      {"op": "plan", "session": "s", "step": "x"},
      {"op": "plan", "session": "s", "step": "y", "after": ["x"]},
      {"op": "claim", "session": "s", "step": "x", "worker": "w", "for_ms": 900000},
      {"op": "fail", "session": "s", "step": "x", "worker": "w", "attempt": 1, "value": "no"},
      {"op": "claim", "session": "s", "step": "x", "worker": "w", "for_ms": 900000},
      {"op": "complete", "session": "s", "step": "x", "worker": "w", "attempt": 2, "value": 7},
      {"op": "decide", "session": "s", "question": "q", "author": "w", "choice": "c"})")["results"];
  EXPECT_EQ(results[1]["attempt"], 2);
  EXPECT_EQ(results[2]["reported"], "chosen");
  const auto view = [&](const std::string& as) {
    return read(R"({"path": "/sessions/s", "as": ")" + as + "\"}");
  };
  EXPECT_EQ(view("turns")[0]["content"], "a");
  EXPECT_EQ(view("context")["turns"][0]["content"], "b");
  EXPECT_EQ(view("workflow")["x"]["result"], 7);
  EXPECT_EQ(view("workflow")["y"]["ready"], true);
  EXPECT_EQ(view("decisions")["q"][0]["id"], results[3]["id"]);
}

TEST_F(ClientRequests, budgets_grant_and_take_back) {
  const std::string grant = apply(R"({"op": "fund", "path": "/b", "amount": 10},
      {"op": "transfer", "path": "/b/pool", "amount": 1, "to": "0123456789abcdef0123456789abcdef"},
      {"op": "grant", "path": "/b", "amount": 6, "for_ms": 900000})")["results"][0]["id"]
                                .dump();
  apply(R"({"op": "spend", "path": "/b", "amount": 2, "grant": )" + grant + "}");
  apply(R"({"op": "close_grant", "path": "/b", "grant": )" + grant + "}");
  EXPECT_EQ(apply(R"({"op": "reclaim", "path": "/b"})")["results"][0]["amount"], 4);
  EXPECT_EQ(read(R"({"path": "/b", "as": "budget"})")["available"], 8);
  EXPECT_EQ(read(R"({"path": "/b/pool", "as": "rights"})")["here"], 7);
}

}  // namespace client_requests_test
}  // namespace rejoin::node
