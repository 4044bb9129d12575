// A program with a node inside: embedded_node CONFIG. A number on standard input makes it write so
// many keys, a transaction each, and say "durable" when all are.
#include <chrono>
#include <cstdint>
#include <iostream>
#include <string>

#include "rejoin/node/node.h"

namespace {

constexpr std::uint32_t pipelined = 1000;  // writes per wait for the disk, as in ../cluster.go

// Both as in ../figures.go, which reads them back.
std::string key(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return "key-" + std::string(16 - digits.size(), '0') + digits;
}

std::string value(std::uint64_t number) {
  std::string text(100, ' ');
  for (char& letter : text) {
    number = number * 6364136223846793005U + 1442695040888963407U;
    letter = static_cast<char>('a' + (number >> 33) % 26);
  }
  return text;
}

rejoin::Status run(const std::string& config) {
  const auto options = rejoin::node::NodeOptions::from_toml_file(config);
  if (!options) return options.error();
  auto node = rejoin::node::Node::open(*options);
  if (!node) return node.error();
  auto space = node->open_space("kv");
  if (!space) return space.error();
  for (std::uint32_t count = 0; std::cin >> count;) {
    for (std::uint32_t i = 0; i < count; ++i) {
      auto receipt = space->transact([&](rejoin::Transaction& transaction) {
        return transaction.root().map("kv").reg(key(i)).set(rejoin::Value(value(i)));
      });
      if (!receipt) return receipt.error();
      if (i + 1 < count && (i + 1) % pipelined != 0) continue;
      if (auto durable = receipt->wait_durable(std::chrono::minutes(1)); !durable) return durable;
    }
    std::cout << "durable\n" << std::flush;
  }
  return {};
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2) {
    std::cerr << "usage: embedded_node CONFIG\n";
    return 2;
  }
  const rejoin::Status status = run(arguments[1]);
  if (!status) std::cerr << status.error().to_string() << "\n";
  return status ? 0 : 1;
}
