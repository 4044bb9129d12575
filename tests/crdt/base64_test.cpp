#include "rejoin/crdt/base64.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <utility>

namespace rejoin::base64_test {

TEST(Base64, encodes_the_test_vectors_of_rfc_4648) {
  for (const auto& [bytes, text] : {std::pair{"", ""},
                                    {"f", "Zg=="},
                                    {"fo", "Zm8="},
                                    {"foo", "Zm9v"},
                                    {"foob", "Zm9vYg=="},
                                    {"fooba", "Zm9vYmE="},
                                    {"foobar", "Zm9vYmFy"}}) {
    EXPECT_EQ(base64_encode(bytes), text);
  }
}

TEST(Base64, for_urls_has_two_other_digits_and_no_padding) {
  EXPECT_EQ(base64_encode("\xfb\xff"), "+/8=");
  EXPECT_EQ(base64url_encode("\xfb\xff"), "-_8");
}

// The decoders accept only one text for given bytes.
TEST(Base64, is_decoded_to_the_same_bytes) {
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    std::string bytes(random() % 50, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    ASSERT_EQ(base64_decode(base64_encode(bytes)), bytes);
    ASSERT_EQ(base64url_decode(base64url_encode(bytes)), bytes);
  }
}

}  // namespace rejoin::base64_test
