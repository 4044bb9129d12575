// A node that dictionary_test.py also drives through the typed C++ API. It prints its Redis
// address, and then answers each line `[operation, name, argument]` with a line of JSON.
#include <exception>
#include <iostream>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <vector>

#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/float_counter.h"
#include "rejoin/rejoin.h"

namespace rejoin {
namespace {

using nlohmann::json;

Status write(Transaction& transaction, const std::string& operation, const std::string& name,
             const json& argument) {
  MapRef keys = transaction.root().map("redis");
  if (operation == "remove") return keys.remove(name);
  if (operation == "assign_array") return put_json(transaction, keys, name, argument);
  const Value value = value_from_json(argument).value();
  if (operation == "assign") return keys.reg(name).set(value);
  if (operation == "push") return keys.list(name).push(value);
  if (operation == "set_first") return keys.list(name).set(0, value);
  if (operation == "include") return keys.set(name).add(value);
  if (operation == "set_field") return keys.map(name).reg("field").set(value);
  return value.is_integer() ? keys.counter(name).add(value.as_integer())
                            : FloatCounterRef(keys.map(name)).add(value.as_real());
}

json array_of(const std::vector<Value>& values) {
  json array = json::array();
  for (const Value& value : values) array.push_back(value_to_json(value));
  return array;
}

// What each view reads under the name, if it exists.
json read(const MapView& keys, const std::string& name) {
  json values = json::array();
  if (const auto value = keys.reg(name).get()) values.push_back(value_to_json(*value));
  if (keys.list(name).exists()) values.push_back(array_of(keys.list(name).values()));
  if (keys.set(name).exists()) values.push_back(array_of(keys.set(name).elements()));
  if (const auto field = keys.map(name).reg("field").get()) {
    values.push_back({{"field", value_to_json(*field)}});
  }
  return values;
}

void serve(const char* directory) {
  node::NodeOptions options;
  options.name = "values";
  options.directory = directory;
  options.log_level = "error";
  options.spaces = {{.name = "redis"}};
  options.redis.listen = "127.0.0.1:0";
  options.redis.require_token = false;
  node::Node node = node::Node::open(options).value();
  node::Space space = node.space("redis").value();
  std::cout << node.redis_address() << '\n';
  for (std::string line; std::getline(std::cin, line);) {
    const json request = json::parse(line);
    const std::string operation = request[0];
    const std::string name = request[1];
    if (operation == "read") {
      std::cout << space.read([&](const Document& now) {
        return read(now.root().map("redis"), name);
      }) << '\n';
      continue;
    }
    const auto written = space.transact(
        [&](Transaction& transaction) { return write(transaction, operation, name, request[2]); });
    std::cout << json(written ? "ok" : to_string(written.error().code)) << '\n';
  }
}

}  // namespace
}  // namespace rejoin

int main(int count, char** arguments) try {
  rejoin::serve(std::span(arguments, static_cast<std::size_t>(count)).back());
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
