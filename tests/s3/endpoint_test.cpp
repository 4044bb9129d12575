// The default endpoint of STS. These tests make no request.
#include <gtest/gtest.h>

#include <string>

#include "config/backup_config.h"

namespace rejoin::node::endpoint_test {

std::string sts_endpoint_of(const BackupConfig& config) {
  const auto identity = WebIdentity::of(config);
  return identity ? identity->sts_endpoint : "none";
}

TEST(StsEndpoint, is_that_of_the_region_by_default) {
  EXPECT_EQ(sts_endpoint_of({.region = "eu-central-1", .web_identity = true}),
            "https://sts.eu-central-1.amazonaws.com");
  EXPECT_EQ(sts_endpoint_of({.region = "cn-north-1", .web_identity = true}),
            "https://sts.cn-north-1.amazonaws.com.cn");
}

TEST(StsEndpoint, does_not_enable_a_web_identity_by_itself) {
  EXPECT_EQ(sts_endpoint_of({.sts_endpoint = "http://127.0.0.1:1"}), "none");
}

}  // namespace rejoin::node::endpoint_test
