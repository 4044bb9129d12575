#include <gtest/gtest.h>

#include <random>
#include <string>

#include "engine/fleet/enrolment.h"

namespace rejoin::node::enrolment_token_test {

std::string a_token() {
  const transport::CurveKeys keys{std::string(40, 'p'), std::string(40, 's')};
  return EnrolmentToken{"shop-1", "hub", "tcp://hub:7000", std::string(40, 'h'), keys}.to_string();
}

TEST(EnrolmentToken, survives_the_line_breaks_of_a_mail) {
  std::string text = ' ' + a_token() + "\r\n";
  text.insert(72, "\r\n  ");
  EXPECT_EQ(EnrolmentToken::parse(text).value().to_string(), a_token());
}

TEST(EnrolmentToken, a_truncated_one_is_refused) {
  const std::string text = a_token();
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_EQ(EnrolmentToken::parse(text.substr(0, size)).error().code, ErrorCode::malformed);
  }
}

TEST(EnrolmentToken, a_damaged_one_is_never_taken_for_another) {
  for (std::uint64_t seed = 1; seed <= 5'000; ++seed) {
    std::mt19937_64 random(seed);
    std::string text = a_token();
    const std::size_t at = random() % text.size();
    text[at] = static_cast<char>(random());
    const Result<EnrolmentToken> token = EnrolmentToken::parse(text);
    EXPECT_TRUE(!token || token->to_string() == a_token()) << seed;
  }
}

}  // namespace rejoin::node::enrolment_token_test
