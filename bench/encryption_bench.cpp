// The write throughput of an encrypted node, as a ratio to that of a plain node in the same run.
// The stores are in $TMPDIR.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

#include "rejoin/rejoin.h"

namespace {

using namespace std::chrono_literals;
using rejoin::Value;
using rejoin::node::Node;

struct Load {
  std::size_t writes = 0;
  std::size_t value_bytes = 0;
  std::size_t writes_per_wait = 0;  // until they are durable
  bool has_history = false;
};

// Includes the shutdown, which applies the last commits to the database.
rejoin::Result<double> seconds_to_write(const Load& load, const std::string& directory,
                                        bool is_encrypted) {
  rejoin::node::NodeOptions options{.name = "a", .directory = directory, .log_level = "warn"};
  options.spaces.push_back({.name = "bench"});
  if (load.has_history) options.spaces[0].history = rejoin::node::HistoryPolicy::full();
  if (is_encrypted) options.encryption.key_command = "echo " + std::string(64, '7');
  REJOIN_TRY_ASSIGN(Node node, Node::open(options));
  REJOIN_TRY_ASSIGN(auto space, node.space("bench"));
  std::minstd_rand random(load.writes);
  std::string text(4U << 20, ' ');  // it hardly compresses
  std::ranges::generate(text, [&] { return static_cast<char>('0' + random() % 64); });

  const auto start = std::chrono::steady_clock::now();
  for (std::size_t i = 1; i <= load.writes; ++i) {
    const Value value(text.substr(random() % (text.size() - load.value_bytes), load.value_bytes));
    REJOIN_TRY_ASSIGN(const auto receipt, space.transact([&](rejoin::Transaction& transaction) {
      return transaction.root().reg("key-" + std::to_string(i * 7919 % 50'000)).set(value);
    }));
    if (i % load.writes_per_wait == 0 || i == load.writes) REJOIN_TRY(receipt.wait_durable(60s));
  }
  node.stop();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  if (node.storage_error().empty()) return took.count();
  return rejoin::make_error(rejoin::ErrorCode::io, node.storage_error());
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

void encrypted_writes(benchmark::State& state, Load load) {
  std::vector<double> plain_rates;
  std::vector<double> ratios;
  while (state.KeepRunning()) {
    std::vector<double> seconds(2);
    for (const std::size_t turn : {0U, 1U}) {
      const std::size_t is_encrypted = (turn + ratios.size()) % 2;  // the order alternates
      std::string directory = std::filesystem::temp_directory_path() / "rejoin-bench-XXXXXX";
      if (mkdtemp(directory.data()) == nullptr) return state.SkipWithError("no temporary folder");
      const auto took = seconds_to_write(load, directory, is_encrypted == 1);
      std::filesystem::remove_all(directory);
      if (!took) return state.SkipWithError(took.error().to_string().c_str());
      seconds[is_encrypted] = *took;
    }
    plain_rates.push_back(static_cast<double>(load.writes) / seconds[0]);
    ratios.push_back(seconds[0] / seconds[1]);
  }
  state.counters["plain_writes_per_s"] = median(plain_rates);
  state.counters["encrypted_by_plain"] = median(ratios);
}

void in_pairs(benchmark::internal::Benchmark* benchmark) {
  benchmark->Iterations(7)->UseRealTime()->Unit(benchmark::kSecond);
}

BENCHMARK_CAPTURE(encrypted_writes, one_by_one, {3000, 100, 1})->Apply(in_pairs);
BENCHMARK_CAPTURE(encrypted_writes, small, {200'000, 100, 1000})->Apply(in_pairs);
BENCHMARK_CAPTURE(encrypted_writes, history, {50'000, 1000, 1000, true})->Apply(in_pairs);
BENCHMARK_CAPTURE(encrypted_writes, large, {10'000, 16'000, 100})->Apply(in_pairs);

}  // namespace

BENCHMARK_MAIN();
