#include <gtest/gtest.h>

#include "rejoin/node/access_token.h"
#include "server/access/tokens.h"

namespace rejoin::node {
namespace access_tokens_test {

using namespace std::chrono_literals;

constexpr AccessTokens::Time today = std::chrono::sys_days(2027y / 1 / 1);
constexpr AccessTokens::Time never_set{5s};
void unlogged(const LogEntry&) {}

TEST(AccessTokens, a_ticket_lasts_ten_minutes_and_its_token_twelve_hours) {
  for (const AccessTokens::Time now : {today, never_set}) {
    AccessTokens tokens(unlogged);
    EXPECT_FALSE(tokens.redeem(*tokens.make_ticket("a", Permission::read, now), now + 10min));
    const auto token = tokens.redeem(*tokens.make_ticket("a", Permission::read, now), now + 9min);
    ASSERT_TRUE(token);
    tokens.set_rules({});
    EXPECT_TRUE(tokens.caller_of(*token, now + 12h));
    EXPECT_EQ(tokens.caller_of(*token, now + 12h + 9min).error().code, ErrorCode::expired);
  }
}

TEST(AccessTokens, a_clock_that_is_not_set_brings_no_token_back) {
  AccessTokens tokens(unlogged);
  tokens.set_rules({{.name = "a", .token_hash = hash_of_access_token("brief"), .expires = today},
                    {.name = "b", .token_hash = hash_of_access_token("lasting")}});
  EXPECT_TRUE(tokens.caller_of("brief", today - 1s));
  EXPECT_FALSE(tokens.caller_of("brief", today));
  EXPECT_FALSE(tokens.caller_of("brief", never_set));
  EXPECT_TRUE(tokens.caller_of("lasting", never_set));
}

TEST(AccessTokens, of_too_many_tickets_the_oldest_goes) {
  AccessTokens tokens(unlogged);
  const std::string first = *tokens.make_ticket("a", Permission::read, today);
  const std::string second = *tokens.make_ticket("a", Permission::read, today + 1s);
  for (int i = 0; i < 999; ++i) ASSERT_TRUE(tokens.make_ticket("a", Permission::read, today + 2s));
  EXPECT_FALSE(tokens.redeem(first, today + 3s));
  EXPECT_TRUE(tokens.redeem(second, today + 3s));
}

}  // namespace access_tokens_test
}  // namespace rejoin::node
