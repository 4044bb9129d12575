// The choice of the address that a node advertises.
#include "platform/interfaces.h"

#include <gtest/gtest.h>
#include <net/if.h>

#include <algorithm>
#include <string>
#include <vector>

namespace rejoin::platform::interfaces_test {

constexpr unsigned int running = IFF_UP | IFF_RUNNING;

TEST(Interfaces, the_most_reachable_address_wins_in_any_order) {
  std::vector<InterfaceAddress> best_first{{"10.0.1.5", running},
                                           {"[fd00::7]", running},
                                           {"169.254.7.2", running},
                                           {"172.17.0.1", IFF_UP}};
  for (; !best_first.empty(); best_first.erase(best_first.begin())) {
    std::vector<InterfaceAddress> addresses = best_first;
    std::ranges::sort(addresses, {}, &InterfaceAddress::host);
    do {
      EXPECT_EQ(most_reachable(addresses, true), best_first.front().host);
    } while (std::ranges::next_permutation(addresses, {}, &InterfaceAddress::host).found);
  }
}

TEST(Interfaces, the_first_of_equally_reachable_addresses_wins) {
  EXPECT_EQ(most_reachable({{"192.168.0.2", running}, {"10.0.1.5", running}}, true), "192.168.0.2");
}

TEST(Interfaces, an_ipv4_listener_advertises_no_ipv6_address) {
  EXPECT_EQ(most_reachable({{"[fd00::7]", running}, {"169.254.7.2", running}}, false),
            "169.254.7.2");
}

TEST(Interfaces, unusable_addresses_are_never_chosen) {
  const std::vector<InterfaceAddress> unusable{{"10.0.1.5", 0},
                                               {"10.0.1.6", running | IFF_LOOPBACK},
                                               {"169.254.7.2", IFF_UP},
                                               {"[fe80::1]", running}};
  EXPECT_EQ(most_reachable(unusable, true), "127.0.0.1");
  EXPECT_EQ(most_reachable({}, true), "127.0.0.1");
}

TEST(Interfaces, link_local_ranges_have_exact_bounds) {
  for (const char* host : {"169.254.0.1", "169.254.255.254", "[fe80::1%eth0]", "[febf::1]"}) {
    EXPECT_TRUE(is_link_local(host)) << host;
  }
  for (const char* host : {"169.253.255.1", "169.25.4.1", "[fe8::1]", "[fec0::1]", "[]", ""}) {
    EXPECT_FALSE(is_link_local(host)) << host;
  }
}

}  // namespace rejoin::platform::interfaces_test
