// Requests that a client sends to the admin socket without waiting for the responses.
#include <string>
#include <thread>

#include "admin_lines.h"
#include "nodes.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace pipelining_test {

using nlohmann::json;

std::string applying(const std::string& operations, const std::string& more = "") {
  return R"({"command": "apply", "space": "s", "ops": )" + operations + more + "}";
}

std::string adding(const std::string& more = "") {
  return applying(R"([{"op": "add", "path": "/n"}])", more);
}

class Pipelining : public testing::Test {
 protected:
  void send(const std::string& bytes) { client_.send(bytes); }
  json next_answer() { return json::parse(client_.receive()); }

 private:
  NodeOptions options() const {
    NodeOptions options = quick_options("a", directory_.path());
    options.spaces = {SpaceConfig{.name = "s", .history = true}};
    return options;
  }

  TempDirectory directory_;
  Node node_ = must(Node::open(options()));
  AdminLines client_{directory_.file("admin.sock")};
};

TEST_F(Pipelining, each_write_has_its_own_author_and_note) {
  send(adding(R"(, "author": "ann", "note": "why")") + "\n" + adding() + "\n" +
       R"({"command": "history", "space": "s"})" + "\n");
  next_answer();
  next_answer();
  json events = next_answer()["events"];
  ASSERT_EQ(events.size(), 2u);
  EXPECT_EQ(events[1]["author"], "ann");
  EXPECT_EQ(events[1]["note"], "why");
  EXPECT_NE(events[0]["author"], "ann");
  EXPECT_EQ(events[0]["note"], "");
}

TEST_F(Pipelining, writes_keep_their_order_among_reads_and_refusals) {
  constexpr int count = 1500;  // more than is received at once
  std::string lines;
  for (int i = 1; i <= count; ++i) {
    lines += adding(", \"id\": " + std::to_string(i)) + "\n";
    if (i % 70 == 0) lines += applying(R"([{"op": "add", "path": "/n"}, {}])") + "\n";
    if (i % 110 == 0) lines += "{\n{\"command\": \"export\", \"space\": \"s\"}\n";
  }
  const std::jthread sender([&] { send(lines); });
  for (int i = 1; i <= count; ++i) {
    json answer = next_answer();
    ASSERT_EQ(answer["id"], i);
    ASSERT_EQ(answer["dot"]["sequence"], i);
    if (i % 70 == 0) {
      ASSERT_EQ(next_answer()["error"]["code"], "invalid_argument");
    }
    if (i % 110 == 0) {
      ASSERT_EQ(next_answer()["error"]["code"], "malformed");
      ASSERT_EQ(next_answer()["json"]["n"], i);
    }
  }
}

TEST_F(Pipelining, a_write_is_answered_before_a_request_behind_it_waits) {
  send(adding() + "\n" + adding(R"(, "wait": {"peers": 1}, "timeout_ms": 3600000)") + "\n");
  EXPECT_EQ(next_answer()["dot"]["sequence"], 1);
}

TEST_F(Pipelining, a_request_does_not_run_before_its_line_ends) {
  send(adding() + "\n" + adding());
  EXPECT_EQ(next_answer()["dot"]["sequence"], 1);
  send("x\n" + adding() + "\n");
  EXPECT_EQ(next_answer()["error"]["code"], "malformed");
  EXPECT_EQ(next_answer()["dot"]["sequence"], 2);
}

}  // namespace pipelining_test
}  // namespace rejoin::node
