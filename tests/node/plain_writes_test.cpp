// Writes that come many at a time take a shorter way through the admin socket, to the same end.
#include <sys/socket.h>

#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "doors/admin_commands.h"
#include "doors/admin_writes.h"
#include "doors/requests/plain_write.h"
#include "doors/unix_socket.h"
#include "nodes.h"
#include "rejoin/crdt/json.h"
#include "runtime/runtime.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace plain_writes_test {

using nlohmann::json;

std::string applying(const std::string& operations, const std::string& more = "") {
  return R"({"command": "apply", "space": "s", "ops": )" + operations + more + "}";
}

std::string adding(const std::string& more = "") {
  return applying(R"([{"op": "add", "path": "/n"}])", more);
}

const std::string plain_ones[] = {
    adding(R"(,"author":"é","note":"a\n\"b\\","id":[7])"),
    applying(R"([{"op":{"a":1,"b":2},"op":{"a":[]},"\u0061":"\ud83d\ude00\u0000"},{},[[]],""])"),
    applying("[0,-1,1.5e3,2E-1,25000000000000000000001,true,false,null]"),
    "\t{ \"ops\" : [ 1 , 2 ] , \"ops\":[], \"space\":\"t\", \"command\":\"apply\" } \r",
};

// Whether it is read at all. Where it is, it is as parse_json() has it.
bool is_read_alike(const std::string& line, PlainWrite& write) {
  if (json request; read_plain_json(line, request)) {
    EXPECT_EQ(request, must(parse_json(line))) << line;
  }
  if (!read_plain_write(line, write)) return false;
  json wanted{{"author", ""}, {"note", ""}, {"id", nullptr}};
  const auto parsed = parse_json(line);
  if (parsed) wanted.update(*parsed);
  const json found{{"command", "apply"},     {"space", write.space}, {"ops", write.operations},
                   {"author", write.author}, {"note", write.note},   {"id", write.id}};
  EXPECT_EQ(found.dump(), wanted.dump()) << line;
  return true;
}

TEST(PlainWriteText, leaves_nothing_of_the_one_before) {
  PlainWrite write;
  for (const std::string& first : plain_ones) {
    for (const std::string& second : plain_ones) {
      EXPECT_TRUE(is_read_alike(first, write)) << first;
      EXPECT_TRUE(is_read_alike(second, write)) << second;
    }
  }
}

TEST(PlainWriteText, is_read_as_json_or_not_at_all_whichever_byte_is_changed) {
  const std::string bytes = std::string("\"\\{}[],: \t\f0-.eux\x1f\x7f\xc3\xff") + '\0';
  PlainWrite write;
  for (const std::string& line : plain_ones) {
    for (std::size_t at = 0; at <= line.size(); ++at) {
      is_read_alike(line.substr(0, at), write);
      is_read_alike(std::string(line).erase(at, 1), write);
      for (const char byte : bytes) {
        is_read_alike(std::string(line).replace(at, 1, 1, byte), write);
        is_read_alike(std::string(line).insert(at, 1, byte), write);
      }
    }
  }
}

TEST(PlainWriteText, is_nothing_that_waits_lacks_a_field_or_nests_deep) {
  const std::string others[] = {
      adding(R"(, "wait": {"durable": true})"),
      adding(R"(, "after": "rj1.")"),
      adding(R"(, "defaults": true)"),
      adding(R"(, "command": "token")"),
      R"({"space": "s", "ops": []})",
      R"({"command": "apply", "ops": []})",
      R"({"command": "apply", "space": "s"})",
      applying(std::string(100, '[') + std::string(100, ']')),
  };
  PlainWrite write;
  for (const std::string& line : others) {
    ASSERT_TRUE(read_plain_write(adding(), write));
    EXPECT_FALSE(read_plain_write(line, write)) << line;
  }
}

class PlainWrites : public testing::Test {
 protected:
  PlainWrites() {
    NodeOptions options = quick_options("a", directory_.path());
    options.spaces = {SpaceConfig{.name = "s", .history = true}};
    runtime_ = must(Runtime::open(options));
    socket_ = must(connect_unix(directory_.file("admin.sock")));
    const timeval limit{patience.count() / 1000, 0};
    ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  }
  ~PlainWrites() override { runtime_->stop(); }

  std::string the_long_way(const std::string& line) {
    AdminSession session;
    return answer_admin_request(*runtime_, line, true, session) + "\n";
  }
  std::string the_short_way(std::string line) {
    std::string_view lines = line += "\n";
    return answer_plain_writes(*runtime_, lines);
  }
  void send(const std::string& bytes) { EXPECT_TRUE(write_all(socket_.get(), bytes)); }
  json next_answer() {
    std::string line;
    for (char c; ::recv(socket_.get(), &c, 1, 0) == 1 && c != '\n';) line.push_back(c);
    return must(parse_json(line));
  }

 private:
  TempDirectory directory_;
  std::shared_ptr<Runtime> runtime_;
  Descriptor socket_;
};

TEST_F(PlainWrites, are_answered_byte_for_byte_as_others) {
  const std::string id = R"(, "id": {"b": "\"", "a": 25000000000000000000001})";
  const std::string written = the_short_way(adding(id));
  json wanted = must(parse_json(the_long_way(applying("[]", id))));
  wanted["dot"] = must(parse_json(the_long_way(adding())))["dot"];
  wanted["dot"]["sequence"] = 1;
  EXPECT_EQ(written, admin_line(wanted) + "\n");

  for (const std::string& line :
       {applying("[]"), applying("[]", id), applying("[]", R"(, "id": null)"), applying("7", id),
        applying(R"([{"op": "add", "path": "/n"}, {"op": "add", "path": "/n", "by": 2}])"),
        adding(R"(, "space": "nope")")}) {
    EXPECT_EQ(the_short_way(line), the_long_way(line)) << line;
  }
}

TEST_F(PlainWrites, have_each_their_own_author_and_note) {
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

TEST_F(PlainWrites, keep_their_order_among_reads_and_refusals) {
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

TEST_F(PlainWrites, are_answered_before_a_request_behind_them_waits) {
  send(adding() + "\n" + adding(R"(, "wait": {"peers": 1}, "timeout_ms": 3600000)") + "\n");
  EXPECT_EQ(next_answer()["dot"]["sequence"], 1);
}

TEST_F(PlainWrites, are_not_done_before_their_line_ends) {
  send(adding() + "\n" + adding());
  EXPECT_EQ(next_answer()["dot"]["sequence"], 1);
  send("x\n" + adding() + "\n");
  EXPECT_EQ(next_answer()["error"]["code"], "malformed");
  EXPECT_EQ(next_answer()["dot"]["sequence"], 2);
}

}  // namespace plain_writes_test
}  // namespace rejoin::node
