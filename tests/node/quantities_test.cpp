// Durations, sizes, addresses and keywords as people write them.
#include "rejoin/node/quantities.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "nodes.h"

namespace rejoin::node::quantities_test {

using namespace std::chrono_literals;
using testing::HasSubstr;

NodeOptions config(const std::string& text) {
  return must(NodeOptions::from_toml("name = 'a'\n" + text));
}

TEST(Quantities, durations_are_read_in_ordinary_spellings) {
  const std::map<std::string, std::chrono::microseconds> expected = {
      {"0", 0s},           {"250ms", 250ms},       {"5 min", 5min}, {"1h30m", 90min},
      {"1h 30m", 90min},   {"1.5h", 90min},        {".5s", 500ms},  {" 10 Seconds ", 10s},
      {"2 days", 48h},     {"1w", 168h},           {"3H", 3h},      {"15µs", 15us},
      {"0.0000019s", 1us}, {"1m30s250ms", 90250ms}};
  for (const auto& [text, time] : expected) EXPECT_EQ(parse_duration(text), time) << text;
}

TEST(Quantities, ambiguous_malformed_and_huge_durations_are_refused) {
  for (const char* text :
       {"", " ", "5", "5M", "1h30", "-5s", "1,5h", "1..5h", "5.s", "s", "1 month", "1e3s", "5 m s",
        "999999999999d", "99999999999999999999999999999999999999999us",
        "9000000000000s9000000000000s"}) {
    EXPECT_FALSE(parse_duration(text)) << text;
  }
}

TEST(Quantities, sizes_are_read_in_ordinary_spellings) {
  const std::map<std::string, std::uint64_t> expected = {{"4096", 4096},
                                                         {"256 mb", 256'000'000},
                                                         {"256Mi", 256u << 20},
                                                         {"1.5GB", 1'500'000'000},
                                                         {"1.5 GiB", 3u << 29},
                                                         {"64k", 64'000},
                                                         {"2TB", 2'000'000'000'000},
                                                         {"7 bytes", 7}};
  for (const auto& [text, bytes] : expected) EXPECT_EQ(parse_size(text), bytes) << text;
  for (const char* text :
       {"", "MB", "1.5", "1,5GB", "-1MB", "1GB 5MB", "8Mbit", "1 000", "9999999TB"}) {
    EXPECT_FALSE(parse_size(text)) << text;
  }
}

TEST(Quantities, bandwidths_tell_bits_from_bytes_or_are_refused) {
  for (const char* text : {"250000", "250kB", "250 KB/s", "2Mbit", "2 Mbit/s", "2Mbps", "0.25MB"}) {
    EXPECT_EQ(parse_bandwidth(text), 250'000u) << text;
  }
  for (const char* text : {"2Mb", "2mb/s", "64kb", "2MB/h"}) {
    EXPECT_FALSE(parse_bandwidth(text)) << text;
  }
}

TEST(ConfigSpellings, every_duration_and_size_key_takes_a_string) {
  const NodeOptions options = config(R"(
    directory = "d"
    memory_max = "256 mb"
    sync_every = "5 min"
    forget_after_ms = "1h30m"
    link_bytes_per_second = "1 Mbit"
    [http]
    client_timeout_ms = "1.5s"
    [[spaces]]
    name = "s"
    history = "Window"
    history_bytes = "256Mi")");
  EXPECT_EQ(options.memory_max, 256'000'000u);
  EXPECT_EQ(options.sync_every, 5min);
  EXPECT_EQ(options.forget_after, 90min);
  EXPECT_EQ(options.link_bytes_per_second, 125'000u);
  EXPECT_EQ(options.http.client_timeout, 1500ms);
  EXPECT_EQ(options.spaces.at(0).history, HistoryPolicy::window(0h, 256u << 20));
}

TEST(ConfigSpellings, addresses_need_no_scheme_and_keywords_no_particular_case) {
  const NodeOptions options = config(R"(
    listen = "0.0.0.0:7000"
    key_file = "k"
    log_level = "WARNING"
    log_format = "JSON"
    peers = { b = "b.example:7000", c = "[::1]:7000", d = "ipc:///run/d" }
    overlay.advertise = "a.example:7000"
    http.listen = "localhost:7080"
    metrics.listen = ":9464")");
  EXPECT_EQ(options.listen, "tcp://0.0.0.0:7000");
  EXPECT_EQ(options.log_level, "warn");
  EXPECT_EQ(options.log_format, "json");
  EXPECT_EQ(options.peers.at("b"), "tcp://b.example:7000");
  EXPECT_EQ(options.peers.at("c"), "tcp://[::1]:7000");
  EXPECT_EQ(options.peers.at("d"), "ipc:///run/d");
  EXPECT_EQ(options.overlay.value_or(OverlayConfig()).advertise, "tcp://a.example:7000");
  EXPECT_EQ(options.http.listen, "127.0.0.1:7080");
  EXPECT_EQ(options.metrics_listen, "0.0.0.0:9464");
  EXPECT_EQ(config("log_level = 'INFO'").log_level, "info");
}

TEST(ConfigSpellings, a_program_may_use_them_too) {
  NodeOptions options = quick_options("a");
  options.listen = "localhost:*";
  options.log_level = "OFF";
  Node a = must(Node::open(options));
  Node b = must(Node::open(quick_options("b")));
  must(b.connect("a", a.listen_endpoint().substr(std::string_view("tcp://").size())));
  Space here = must(a.open_space("s", {.durable = false}));
  const Space there = must(b.open_space("s", {.durable = false}));
  EXPECT_TRUE(there.wait_for(must(set(here, "x", 1)).token(), patience));
}

TEST(ConfigSpellings, a_wrong_quantity_is_refused_with_an_example) {
  for (const char* line :
       {"memory_max = '1,5GB'", "memory_max = -1", "memory_max = 1.5", "sync_every = 5",
        "sync_every = '5M'", "link_bytes_per_second = '2Mb'"}) {
    const auto options = NodeOptions::from_toml(std::string("name = 'a'\n") + line);
    ASSERT_FALSE(options) << line;
    EXPECT_THAT(options.error().to_string(), AllOf(HasSubstr("config:2"), HasSubstr("such as")));
  }
}

}  // namespace rejoin::node::quantities_test
