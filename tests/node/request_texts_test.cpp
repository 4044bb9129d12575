#include "server/requests/request_texts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace rejoin::node {
namespace request_texts_test {

using nlohmann::json;
using testing::HasSubstr;

TEST(RequestTexts, the_id_of_what_is_no_json_is_found) {
  EXPECT_EQ(id_of_malformed(R"({"id": 7, "value": NaN})"), 7);
  EXPECT_EQ(id_of_malformed(R"({"value": "\ud835", "id": "a,}"})"), "a,}");
  EXPECT_EQ(
      id_of_malformed("{\"ops\": [{\"id\": 1, \"x\": \"\\\"id\\\": \xFF\"}], \"id\": [2, 3]}"),
      json({2, 3}));
  EXPECT_EQ(id_of_malformed(R"({"id": {"n": 1}, })"), json({{"n", 1}}));
  for (const char* text : {"", "{", "id: 7", R"({"id": 7)", R"({"id": NaN, "x": 1})", "\"", "{\"\\",
                           R"({"a": {"id": 7}, "b")", R"({"x": "id", 7: 8})"}) {
    EXPECT_TRUE(id_of_malformed(text).is_null()) << text;
  }
}

TEST(RequestTexts, a_text_that_is_not_utf_8_is_named_with_its_byte) {
  EXPECT_TRUE(check_texts({{"a", "é"}, {"b", {1, {{"c", nullptr}}}}}).ok());
  const Status value = check_texts({{"ops", {{{"path", "/files/M\xFCller"}}}}});
  ASSERT_FALSE(value.ok());
  EXPECT_EQ(value.error().code, ErrorCode::invalid_argument);
  EXPECT_THAT(value.error().message, HasSubstr("\"/files/M�ller\""));
  EXPECT_THAT(value.error().message, HasSubstr("byte 8 "));
  EXPECT_FALSE(check_texts(json{{"M\xFCller", 1}}).ok());
}

}  // namespace request_texts_test
}  // namespace rejoin::node
