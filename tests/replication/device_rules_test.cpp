// Device rules, and the grants that hubs derive from them.
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "rejoin/node/devices.h"

namespace rejoin::node::device_rules_test {

const std::vector<DeviceRule> rules{
    {"till-{site}-*", {"catalogue"}, {"{name}", "shop-{site}", "board"}},
    {"*", {"*"}, {"own-{name}"}}};

Permissions granted_to(const char* name) {
  const std::optional<Permissions> permissions = permissions_of(rules, name);
  EXPECT_TRUE(permissions.has_value()) << name;
  return permissions.value_or(Permissions());
}

TEST(DeviceRules, the_first_matching_rule_applies_with_the_name_and_site_filled_in) {
  const Permissions till = granted_to("till-7-a");
  EXPECT_EQ(till.site, "7");
  EXPECT_EQ(till.write, (std::vector<std::string>{"till-7-a", "shop-7", "board"}));
  EXPECT_TRUE(till.may_read("catalogue"));
  EXPECT_FALSE(till.may_write("catalogue"));
  EXPECT_TRUE(till.may_read("shop-7"));
  EXPECT_FALSE(till.may_read("shop-70"));
  EXPECT_TRUE(till.votes_in("shop-7"));
  EXPECT_FALSE(till.votes_in("board"));
  EXPECT_FALSE(permissions_of({rules.data(), 1}, "hub").has_value());
}

TEST(DeviceRules, a_name_with_two_readings_is_a_device_without_spaces) {
  EXPECT_EQ(granted_to("till-new-york-1"), Permissions());
  const std::vector<DeviceRule> by_suffix{{"*-{site}", {}, {"shop-{site}"}}};
  EXPECT_EQ(permissions_of(by_suffix, "till-new-york"), Permissions());
  const std::vector<DeviceRule> delimited{{"till-{site}.*", {}, {"shop-{site}"}}};
  EXPECT_EQ(permissions_of(delimited, "till-new-york.1").value_or(Permissions()).site, "new-york");
}

TEST(DeviceRules, no_pattern_includes_a_system_space) {
  const Permissions any = granted_to("kiosk");
  EXPECT_TRUE(any.may_read("anything"));
  EXPECT_FALSE(any.may_read("rejoin.members"));
  EXPECT_FALSE(any.may_read("rejoin.devices"));
}

TEST(DeviceRules, a_name_is_never_read_as_a_pattern_or_a_placeholder) {
  EXPECT_FALSE(granted_to("till-*-a").may_write("shop-7"));
  EXPECT_FALSE(granted_to("*").may_write("own-kiosk"));
  EXPECT_EQ(granted_to("till-7-{site}").write.front(), "till-7-{site}");
}

TEST(DeviceRules, an_invalid_rule_names_its_key) {
  const auto key_of = [](const DeviceRule& rule) {
    const Status checked = check_device_rule(rule);
    return checked ? "valid" : checked.error().where;
  };
  EXPECT_EQ(key_of(rules.front()), "valid");
  EXPECT_EQ(key_of({""}), "names");
  EXPECT_EQ(key_of({"{site}-{site}"}), "names");
  EXPECT_EQ(key_of({"a*", {"rejoin.members"}}), "read");
  EXPECT_EQ(key_of({"a*", {}, {"{nmae}"}}), "write");
  EXPECT_EQ(key_of({"a*", {}, {"{site}"}}), "write");
  EXPECT_EQ(key_of({"a*", std::vector<std::string>(17, "x")}), "read");
  EXPECT_EQ(key_of({"a*", {}, {}, 0}), "space_bytes_max");
}

const Grant grant{granted_to("till-7-a"),
                  std::chrono::hours(24),
                  {{"till-7-b", {"tcp://10.0.0.2:7400", {"shop-7"}}}}};

Grant with_hubs() {
  Grant listing = grant;
  listing.hub_list = {{{"north", {"wss://example.org", {"old key", "new key"}}}}, {7, 8}};
  return listing;
}

TEST(Grant, is_decoded_as_it_was_encoded_and_may_be_extended) {
  EXPECT_EQ(Grant::decode(grant.encoded()), grant);
  EXPECT_EQ(Grant::decode(with_hubs().encoded()), with_hubs());
  EXPECT_EQ(Grant::decode(with_hubs().encoded() + "later"), with_hubs());
}

TEST(Grant, a_truncated_one_is_refused_unless_it_ends_as_release_0_2_0_stored_it) {
  Grant old = grant;
  old.permissions.sole.clear();
  std::string bytes = old.encoded();
  // The proof, its hub, the hubs and the other keys.
  constexpr int added_bytes = 4;
  for (int i = 1; i < added_bytes; ++i) {
    bytes.pop_back();
    EXPECT_EQ(Grant::decode(bytes), std::nullopt) << i;
  }
  bytes.pop_back();
  EXPECT_EQ(Grant::decode(bytes), old);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(Grant::decode(bytes.substr(0, size)), std::nullopt) << size;
  }
}

TEST(Grant, one_of_an_earlier_release_gives_the_device_its_own_spaces) {
  Grant without_own = grant;
  without_own.permissions.sole.clear();
  const std::string bytes = without_own.encoded();
  EXPECT_EQ(Grant::decode(bytes, "till-7-a"), without_own);
  EXPECT_EQ(Grant::decode(bytes + '\1', "till-7-a"), grant);                       // 0.3.0
  EXPECT_EQ(Grant::decode(bytes.substr(0, bytes.size() - 4), "till-7-a"), grant);  // 0.2.0
}

TEST(Grant, a_damaged_one_is_refused_or_can_be_encoded_again) {
  for (std::uint64_t seed = 1; seed <= 5'000; ++seed) {
    std::mt19937_64 random(seed);
    std::string bytes = (seed % 2 == 0 ? grant : with_hubs()).encoded();
    for (int i = 0; i < 3; ++i) {
      const std::size_t at = random() % bytes.size();
      bytes[at] = static_cast<char>(random());
    }
    const std::optional<Grant> decoded = Grant::decode(bytes);
    if (!decoded) continue;
    EXPECT_EQ(Grant::decode(decoded->encoded()), decoded) << seed;
  }
}

}  // namespace rejoin::node::device_rules_test
