// A reply has the same text whether or not it is built as a JSON tree.
#include "server/requests/reply.h"

#include <gtest/gtest.h>

#include <random>

#include "rejoin/api/causal_token.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node::reply_test {

using nlohmann::json;

TEST(ReplyLine, has_the_members_in_alphabetical_order) {
  const Dot dot{ReplicaId::from_words(1, 255), 7};
  EXPECT_EQ(reply_line({.commit = Reply::Commit{dot, "rj1.x"}, .id = "a"}),
            R"({"dot":{"replica":"000000000000000100000000000000ff","sequence":7},)"
            R"("id":"a","ok":true,"token":"rj1.x"})"
            "\n");
  EXPECT_EQ(reply_line({.fields = {{"error", 1}}, .commit = Reply::Commit{{}, "rj1.x"}}),
            R"({"dot":null,"error":1,"ok":false,"token":"rj1.x"})"
            "\n");
  EXPECT_EQ(reply_line({}), "{\"ok\":true}\n");
}

TEST(ReplyLine, is_the_text_of_its_json) {
  const json ids = *parse_json(R"([null, 0, -3, 1.5, "a\"\n", [1, {}], 25000000000000000000001])");
  const json fields = *parse_json(R"([null, null, {"results": [null]}, {"error": {"code": "x"}}])");
  std::mt19937_64 random(1);
  for (int round = 0; round < 2000; ++round) {
    const Dot dot{ReplicaId::from_words(random(), random()), random() >> 20 >> random() % 50};
    Clock clock;
    clock.advance(dot);
    const std::string space(1 + random() % 9, static_cast<char>(random()));
    const Reply reply{fields[random() % fields.size()],
                      Reply::Commit{dot, CausalToken(space, clock).to_string()},
                      ids[random() % ids.size()]};
    ASSERT_EQ(reply_line(reply), json_text(reply_json(reply)) + '\n');
  }
}

}  // namespace rejoin::node::reply_test
