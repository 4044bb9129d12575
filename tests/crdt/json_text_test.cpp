// The JSON reader and writer agree with nlohmann's on everything but very long numbers.
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <random>
#include <string>

#include "rejoin/crdt/json.h"

namespace rejoin::json_text_test {

using nlohmann::json;

const std::string samples[] = {
    R"({"command":"apply","ops":[{"op":"add","path":"/n"}],"note":"é\n\"b\\\/","id":[7]})",
    R"([{"op":{"a":1,"b":2},"op":{"a":[]},"\u0061":"\ud83d\ude00\u0000\u20ac\u00e9"},{},[[]],""])",
    "[0,-1,1.5e3,2E-1,-0,0.25,true,false,null]",
    "\xEF\xBB\xBF\t{ \"ops\" : [ 1 , 2 ] , \"ops\":[], \"space\":\"t\" } \r\n",
};

// `reused` holds the result of the previous text.
void expect_same_reading(const std::string& text, json& reused) {
  const json expected = json::parse(text, nullptr, false);
  const Status read = parse_json_into(text, reused, 100);
  ASSERT_EQ(read.ok(), !expected.is_discarded()) << text;
  if (read.ok() && reused.dump().find("$number") == std::string::npos) {
    ASSERT_EQ(reused.dump(), expected.dump()) << text;
  }
}

TEST(JsonText, is_read_as_nlohmann_reads_it_whichever_byte_is_changed) {
  json reused;
  for (const std::string& text : samples) {
    for (std::size_t at = 0; at <= text.size(); ++at) {
      expect_same_reading(text.substr(0, at), reused);
      expect_same_reading(std::string(text).erase(at, 1), reused);
      for (const char byte : std::string("\"\\{}[],: \t\f09-+.eEudx\x1f\x7f\xc3\xff")) {
        expect_same_reading(std::string(text).replace(at, 1, 1, byte), reused);
        expect_same_reading(std::string(text).insert(at, 1, byte), reused);
      }
    }
  }
}

TEST(JsonText, leaves_nothing_of_the_previous_result) {
  json reused;
  for (const std::string& first : samples) {
    for (const std::string& second : samples) {
      expect_same_reading(first, reused);
      expect_same_reading(second, reused);
    }
  }
}

TEST(JsonText, reuses_objects_of_any_size_and_order) {
  std::mt19937 random(1);
  const std::function<std::string(int)> object = [&](int depth) {
    std::string text = "{";
    for (auto count = random() % (depth == 0 ? 30 : 4); count > 0; --count) {
      text += "\"k" + std::to_string(random() % (depth == 0 ? 25 : 4)) + "\":";  // some twice
      text += depth < 3 && random() % 2 == 0 ? object(depth + 1) : std::to_string(random() % 9);
      if (count > 1) text += ',';
    }
    return text + '}';
  };
  json reused;
  for (int round = 0; round < 2000; ++round) expect_same_reading(object(0), reused);
}

TEST(JsonText, finds_the_first_escape_beside_any_other_byte) {
  json reused;
  for (std::size_t at = 0; at < 18; ++at) {
    for (const char special : {'"', '\\', '\0', '\x1f'}) {
      for (const char* beside : {" ", "!", "#", "]", "\x7f", "¢", "Ü"}) {
        const json text = std::string(at, 'x') + beside + special + beside + "xxxxxxxx";
        ASSERT_EQ(json_text(text), text.dump());
        expect_same_reading(text.dump(), reused);
      }
    }
  }
}

TEST(JsonText, nests_as_deep_as_the_caller_allows) {
  const auto nested = [](std::size_t depth) { return std::string(depth, '[').append(depth, ']'); };
  json value;
  EXPECT_TRUE(parse_json_into(nested(100), value, 100).ok());
  EXPECT_EQ(parse_json_into(nested(101), value, 100).error().where, "byte 100");
  EXPECT_TRUE(parse_json(nested(200'000)).ok());
}

TEST(JsonText, is_written_as_nlohmann_writes_it) {
  const auto dump = [](const json& value, int indent) {
    return value.dump(indent, ' ', false, json::error_handler_t::replace);
  };
  for (const std::string& text : samples) {
    const json value = json::parse(text);
    for (const int indent : {-1, 0, 2}) EXPECT_EQ(json_text(value, indent), dump(value, indent));
  }
  for (std::size_t at = 0; at < 140; ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      const json text = std::string(140, 'x').replace(at, 1, 1, static_cast<char>(byte));
      ASSERT_EQ(json_text(text), dump(text, -1));
    }
  }
}

TEST(JsonText, keeps_every_digit_of_a_number) {
  const std::string text =
      R"([18446744073709551615,25000000000000000000001,1e-999,{"$number":"x"}])";
  EXPECT_EQ(json_text(*parse_json(text)), text);
}

}  // namespace rejoin::json_text_test
