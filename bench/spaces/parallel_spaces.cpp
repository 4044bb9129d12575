// What scripts/bench spaces runs. Each figure is the median of alternating rounds.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "nodes.h"
#include "rejoin/crdt/expiry.h"
#include "slow_reads.h"
#include "temp_directory.h"

namespace rejoin::node {
namespace {

using Steady = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

double percentile(std::vector<double> values, std::size_t percent) {
  std::ranges::sort(values);
  return values.at(values.size() * percent / 100);
}

NodeOptions options_of(const std::string& name, const std::string& directory = "") {
  NodeOptions options;
  options.name = name;
  options.directory = directory;
  options.log_level = "off";
  return options;
}

// ---- Two threads ----

double transactions_per_second(int threads) {
  constexpr std::int64_t transactions = 400'000;
  Node node = must(Node::open(options_of("a")));
  const auto write = [&](int number) {
    Space space = must(node.open_space("s" + std::to_string(number), {.durable = false}));
    for (std::int64_t i = 1; i <= transactions; ++i) must(set(space, std::to_string(i % 1000), i));
    REJOIN_REQUIRE(get(space, "0") == Value(transactions), "a write is missing");
  };
  const auto begin = Steady::now();
  {
    std::vector<std::jthread> writers;
    writers.reserve(static_cast<std::size_t>(threads));
    for (int number = 0; number < threads; ++number) writers.emplace_back(write, number);
  }
  return static_cast<double>(threads * transactions) / Seconds(Steady::now() - begin).count();
}

void measure_scaling() {
  std::map<int, std::vector<double>> rates;
  for (int round = 0; round < 9; ++round) {
    for (const int threads : {1, 2}) rates[threads].push_back(transactions_per_second(threads));
  }
  const double one = percentile(rates[1], 50);
  const double two = percentile(rates[2], 50);
  std::printf("Transactions per second: %.0f on one thread, %.0f on two; ratio %.2f\n", one, two,
              two / one);
}

// ---- A slow disk ----

constexpr int cold_keys = 40'000;  // forty times the cache

void fill_cold_space(const NodeOptions& options) {
  Node node = must(Node::open(options));
  Space cold = must(node.open_space("cold"));
  for (int key = 0; key < cold_keys; ++key) {
    const Receipt receipt = must(set(cold, std::to_string(key), std::string(1000, 'x')));
    if (key % 500 == 0) must(receipt.wait_durable(patience));
  }
}

enum ColdUse : std::uint8_t { reading, writing, expiring, removing, writing_on_peer, cold_uses };

Status change(Transaction& transaction, const std::string& key, ColdUse use) {
  if (use == expiring)
    return expire_after(transaction, Path().child(Type::reg, key), milliseconds(200));
  auto cell = transaction.root().reg(key);
  return use == removing ? cell.clear() : cell.set("new");
}

// Five times a second. Each use has its own keys.
std::jthread use_cold_space(Space cold, ColdUse use) {
  return std::jthread([=](const std::stop_token& stop) mutable {
    for (int key = use; !stop.stop_requested(); key = (key + 7919 * cold_uses) % cold_keys) {
      const auto next = Steady::now() + milliseconds(200);
      const std::string name = std::to_string(key);
      if (use == reading) {
        REJOIN_REQUIRE(get(cold, name).has_value(), "a key of the cold space is missing");
      } else {
        must(cold.transact([&](Transaction& in) { return change(in, name, use); }));
      }
      std::this_thread::sleep_until(next);
    }
  });
}

struct Latencies {
  std::vector<double> reads;
  std::vector<double> writes;
};

// Requests are due every 2 ms, and their latency counts from then. So a stall is not one sample.
void add_percentiles(Space& hot, Latencies& percentiles) {
  Latencies all;
  auto due = Steady::now();
  for (std::int64_t i = 1; i <= 2000; ++i, due += milliseconds(2)) {
    const bool is_late = Steady::now() > due;
    std::this_thread::sleep_until(due);
    const auto begin = is_late ? due : Steady::now();
    if (i % 2 == 1) {
      must(must(set(hot, "k", i)).wait_durable(patience));
    } else {
      REJOIN_REQUIRE(get(hot, "k") == Value(i - 1), "a write is missing");
    }
    (i % 2 == 1 ? all.writes : all.reads).push_back(Seconds(Steady::now() - begin).count());
  }
  percentiles.reads.push_back(percentile(all.reads, 99));
  percentiles.writes.push_back(percentile(all.writes, 99));
}

void measure_isolation() {
  std::atomic<bool> is_slow = false;
  std::atomic<int> delayed_reads = 0;
  const SlowReads disk([&] {
    if (!is_slow) return;
    ++delayed_reads;
    std::this_thread::sleep_for(milliseconds(100));
  });
  const TempDirectory directory;
  NodeOptions options = options_of("a", directory.path());
  options.cache_bytes = 1'000'000;
  fill_cold_space(options);
  Node node = must(Node::open(options));
  Space hot = must(node.open_space("hot"));
  const Space cold = must(node.space("cold"));
  Node peer = must(Node::open(options_of("b")));  // without a disk
  const Space hot_on_peer = must(peer.open_space("hot", {.durable = false}));
  const Space cold_on_peer = must(peer.open_space("cold", {.durable = false}));
  connect_all({&node, &peer});
  must(cold_on_peer.wait_for(cold.token(), patience));
  std::map<bool, Latencies> found;
  {
    std::vector<std::jthread> users;
    for (const ColdUse use : {reading, writing, expiring, removing, writing_on_peer})
      users.push_back(use_cold_space(use == writing_on_peer ? cold_on_peer : cold, use));
    for (int round = 0; round < 10; ++round) {
      is_slow = round % 2 == 1;
      add_percentiles(hot, found[is_slow]);
    }
    is_slow = false;
  }
  must(hot_on_peer.wait_for(hot.token(), patience));
  must(cold.wait_for(cold_on_peer.token(), patience));
  REJOIN_REQUIRE(delayed_reads > 100, "the cold space was not read from the disk");
  for (const auto& [name, kind] :
       {std::pair("reads", &Latencies::reads), std::pair("durable writes", &Latencies::writes)}) {
    const double usual = percentile(found[false].*kind, 50);
    const double delayed = percentile(found[true].*kind, 50);
    std::printf("99th percentile of %s: %.0f µs, and %.0f µs beside the slow space; ratio %.2f\n",
                name, usual * 1e6, delayed * 1e6, delayed / usual);
  }
}

}  // namespace
}  // namespace rejoin::node

int main() try {
  rejoin::node::measure_scaling();
  rejoin::node::measure_isolation();
} catch (const std::exception& failure) {
  std::fprintf(stderr, "bench spaces: %s\n", failure.what());
  return 1;
}
