#include <gtest/gtest.h>

#include <string>

#include "rejoin/transport/endpoint.h"
#include "wss/urls.h"

namespace rejoin::transport {
namespace {

std::string parts_of(const Result<Url>& url) {
  return url ? url->address() + '|' + url->path + '|' + url->login : "invalid";
}

TEST(WssUrls, an_endpoint_has_a_host_and_may_have_a_port_and_a_path) {
  EXPECT_EQ(parts_of(parse_wss_endpoint("wss://Hub.Example.org")), "hub.example.org:443||");
  EXPECT_EQ(parts_of(parse_wss_endpoint("wss://10.0.0.7:8443/a/B/")), "10.0.0.7:8443|/a/B|");
  EXPECT_EQ(parts_of(parse_wss_endpoint("wss://[fd00::7]/")), "[fd00::7]:443||");
}

TEST(WssUrls, an_endpoint_cannot_add_to_the_request) {
  for (const char* endpoint :
       {"wss://", "wss://:443", "wss://a:", "wss://a:0", "wss://a:65536", "wss://a:*", "wss://u@a",
        "wss://fd00::7", "wss://[a]", "wss://a b", "wss://a/b c", "wss://a/b?c", "wss://a\r\nX: y",
        "wss://a/\r\nX:y", "ws://a:80"}) {
    EXPECT_FALSE(check_peer_endpoint(endpoint).ok()) << endpoint;
  }
}

TEST(WssUrls, a_proxy_is_read_as_people_write_it) {
  EXPECT_EQ(parts_of(parse_proxy("proxy:3128")), "proxy:3128||");
  EXPECT_EQ(parts_of(parse_proxy(" HTTP://proxy/\r\n")), "proxy:80||");
  EXPECT_EQ(parts_of(parse_proxy("http://ada@[::1]:8")), "[::1]:8||ada:");
  EXPECT_EQ(parts_of(parse_proxy("http://corp%5Cada:p@ss/5%:%21@proxy:8")),
            "proxy:8||corp\\ada:p@ss/5%:!");
  for (const char* proxy : {"https://ada:secret@proxy", "socks5://proxy:1", "ada:secret@", "a:b"}) {
    const Result<Url> url = parse_proxy(proxy);
    ASSERT_FALSE(url.ok()) << proxy;
    EXPECT_EQ(url.error().to_string().find("secret"), std::string::npos);
  }
}

TEST(WssUrls, no_proxy_lists_domains_ports_and_networks) {
  const Url hub{"hub.example.org", "443"};
  for (const char* list :
       {"*", "a, EXAMPLE.org", ".example.org", "*.example.org,b", "hub.example.org:443"}) {
    EXPECT_TRUE(is_exempt_from_proxy(hub, list)) << list;
  }
  for (const char* list : {"", ",", ".", "ample.org", "example.org:80", "0.0.0.0/0"}) {
    EXPECT_FALSE(is_exempt_from_proxy(hub, list)) << list;
  }
  const Url address{"10.1.130.7", "443"};
  EXPECT_TRUE(is_exempt_from_proxy(address, "10.1.128.0/17"));
  EXPECT_TRUE(is_exempt_from_proxy(address, "10.1.130.7"));
  EXPECT_FALSE(is_exempt_from_proxy(address, "10.1.0.0/17,130.7,10.0.0.0/33,10.0.0.0/"));
  EXPECT_TRUE(is_exempt_from_proxy({"[fd00::7]", "443"}, "fd00::/8"));
}

}  // namespace
}  // namespace rejoin::transport
