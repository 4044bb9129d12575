// The limits that are checked before a request is parsed agree with those of a transaction.
#include "server/requests/request_limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <random>

#include "nodes.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/limits.h"
#include "server/operations/operations.h"

namespace rejoin::node::request_limits_test {

using testing::HasSubstr;

std::string repeated(std::string_view text, std::size_t count) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

std::string array_of(const std::string& element, std::size_t count) {
  return "[" + repeated(element + ",", count - 1) + element + "]";
}

// Padded, since small requests are not scanned.
std::string put(const std::string& value, const std::string& path = "/x") {
  return R"({"command": "apply", "ops": [{"value": )" + value + R"(, "op": "put", "path": ")" +
         path + "\"}]}" + std::string(100'000, ' ');
}

std::string refusal(const std::string& request) {
  const Status status = check_request_limits(request);
  return status ? "" : status.error().message;
}

bool transaction_accepts(const std::string& request) {
  Document document(ReplicaId::from_words(1, 1));
  Transaction transaction = document.begin({HybridTime{1}, "", ""});
  return apply_operations(transaction, must(parse_json(request)).at("ops")).ok();
}

TEST(RequestLimits, more_writes_than_a_transaction_takes_are_refused) {
  constexpr std::size_t most = limits::event_effects_max;
  const auto members = [](std::size_t count) {
    return put("{" + repeated(R"("a":1,)", count - 1) + R"("b":1})");
  };
  EXPECT_EQ(refusal(members(most)), "");
  EXPECT_THAT(refusal(members(most + 1)), HasSubstr("1048576 writes"));
}

// The scanner's sizes are lower bounds: it refuses only what a transaction refuses too.
TEST(RequestLimits, more_bytes_than_a_transaction_takes_are_refused) {
  for (const char* element :
       {"[]", "{}", "[1]", R"({"a name so long that bytes run out first":1})", "[[]]"}) {
    constexpr std::size_t sample = 1000;
    Document document(ReplicaId::from_words(1, 1));
    Transaction transaction = document.begin({HybridTime{1}, "", ""});
    must(put_json(transaction, transaction.root(), "x",
                  must(parse_json(array_of(element, sample)))));
    const std::size_t element_bytes = transaction.commit()->encoded().size() / sample;
    const std::size_t fitting = limits::event_bytes_max / 2 / (element_bytes + 1);
    EXPECT_EQ(refusal(put(array_of(element, fitting))), "") << element;
    EXPECT_THAT(refusal(put(array_of(element, 1'040'000))), HasSubstr("too large")) << element;
  }
}

TEST(RequestLimits, long_notes_and_paths_are_refused) {
  const std::string long_text(5000, 'x');
  EXPECT_THAT(refusal(put("1", "/" + long_text)), HasSubstr("4096"));
  EXPECT_THAT(refusal(put("1", repeated("/x", 65))), HasSubstr("64"));
  EXPECT_THAT(refusal(R"({"note": ")" + long_text + "\"," + put("1").substr(1)), HasSubstr("note"));
  const nlohmann::json data = {{"note", long_text}, {"path", "/" + long_text}};
  EXPECT_EQ(refusal(put(data.dump())), "");
}

TEST(RequestLimits, scalars_in_an_array_and_brackets_in_a_string_are_no_writes) {
  constexpr std::size_t many = limits::event_effects_max + 1;
  EXPECT_EQ(refusal(put(array_of("1", many))), "");
  EXPECT_EQ(refusal(put(array_of(R"({"$bytes":""})", many))), "");
  EXPECT_EQ(refusal(put(R"("\\\")" + repeated("[],", many) + R"(\\")")), "");
}

TEST(RequestLimits, a_name_is_measured_without_its_escapes) {
  for (const char* letter : {"a", "\\n", "\\u0041"}) {
    for (const std::size_t size : {limits::key_bytes_max, limits::key_bytes_max + 1}) {
      const std::string request = put("{\"" + repeated(letter, size) + "\": 1}");
      EXPECT_EQ(refusal(request).empty(), transaction_accepts(request)) << letter << size;
    }
  }
}

TEST(RequestLimits, depth_is_judged_as_a_transaction_judges_it) {
  std::mt19937 random(1);
  int refused = 0;
  constexpr int rounds = 300;
  for (int round = 0; round < rounds; ++round) {
    const std::array<const char*, 5> leaves = {"1", "[]", "{}", "[1]", R"({"$bytes":""})"};
    std::string value = leaves.at(random() % leaves.size());
    for (std::size_t level = 25 + random() % 20; level > 0; --level) {
      const bool is_array = random() % 2 == 0;
      value.insert(0, is_array ? "[0," : R"({"a":0,"b":)").append(is_array ? "]" : "}");
    }
    const std::string request = put(value, repeated("/p", 1 + random() % 40));
    const bool is_refused = !refusal(request).empty();
    ASSERT_NE(is_refused, transaction_accepts(request)) << request.substr(0, 600);
    refused += is_refused ? 1 : 0;
  }
  EXPECT_GT(refused, rounds / 10);
  EXPECT_LT(refused, rounds - rounds / 10);
}

TEST(RequestLimits, a_read_takes_a_limited_number_of_paths) {
  const auto read = [](std::size_t count) {
    return R"({"command": "read", "paths": )" + array_of(R"("/a")", count) + "}";
  };
  EXPECT_EQ(refusal(read(paths_a_read_max)), "");
  EXPECT_THAT(refusal(read(paths_a_read_max + 1)), HasSubstr("500000 paths"));
}

TEST(RequestLimits, malformed_text_is_left_to_the_parser) {
  std::mt19937 random(1);
  const std::array<const char*, 12> pieces = {
      "{", "}", "[", "]", ":", ",", "\"", "\\", R"("value")", R"("$bytes")", R"("path")", "1"};
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (std::size_t i = random() % 20; i > 0; --i) text += pieces.at(random() % pieces.size());
    text.insert(0, 70'000, ' ');
    EXPECT_TRUE(check_request_limits(text)) << text.substr(70'000);
    EXPECT_TRUE(check_value_limits(text)) << text.substr(70'000);
  }
}

}  // namespace rejoin::node::request_limits_test
