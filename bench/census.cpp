// What garbage collection and idleness cost in an overlay with links of 50 ms. Not a matter of
// processor time: it prints a table.
//
//   census [MEMBERS...]      10, 100 and 1000 unless it says otherwise
//
// Ten members write, one removes a key, and all are watched until its tombstone is gone everywhere.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "cores.h"

namespace {

using namespace rejoin;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr const char* space = "main";
constexpr std::size_t writers = 10;

void must(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "census: %s\n", what);
  std::abort();
}

// All know who the members are from the start.
void start(bench::Cores& cores, const std::vector<std::string>& names) {
  Document list(ReplicaId::from_words(1, 1));
  Transaction entering = list.begin({HybridTime::from_millis(1), "", ""});
  for (const std::string& name : names) must(entering.root().reg(name).set("").ok(), "no entry");
  const EventPtr entered = entering.commit();
  for (const std::string& name : names) {
    node::CoreOptions options;
    options.name = name;
    options.overlay.emplace();
    options.idle_interval = node::defaults::idle_interval;
    options.random_seed[0] = hash_bytes(name).low;
    node::Core& core = cores.start(std::move(options));
    for (const char* each : {node::members_space, space}) {
      must(core.open_space(each, {}, cores.now()).ok(), "a space does not open");
    }
    must(core.take_up(node::members_space, entered, cores.now()).ok(), "no list of members");
    cores.drain(name);
  }
}

void measure(std::size_t members) {
  must(members >= writers, "give numbers of members, 10 or more each");
  std::vector<std::string> names;
  for (std::size_t i = 0; i < members; ++i) names.push_back("node-" + std::to_string(i));
  bench::Cores cores;
  cores.latency = std::chrono::milliseconds(50);
  start(cores, names);
  const auto write = [&](const std::string& name, const auto& what) {
    must(cores[name].transact(space, "", "", what, cores.now()).ok(), "a write is refused");
    cores.drain(name);
  };
  cores.run_for(minutes(1));
  for (std::size_t i = 0; i < writers; ++i) {
    write(names[i], [&](Transaction& t) { return t.root().reg(names[i]).set("here"); });
  }
  // Skip the round that retiring the writer of the member list requires.
  cores.run_for(minutes(30));
  cores.bytes_sent = cores.census_bytes = 0;
  constexpr std::size_t idle_minutes = 20;
  cores.run_for(minutes(idle_minutes));
  must(cores.census_bytes == 0, "an idle cluster ran a stability round");
  const std::size_t idle_bytes = cores.bytes_sent / idle_minutes / members;

  write(names[0], [&](Transaction& t) { return t.root().remove(names[0], Type::reg); });
  const auto began = cores.time();
  const auto has_collected = [&](const std::string& name) {
    return cores[name].counters().touches_pruned > 0;
  };
  while (!std::ranges::all_of(names, has_collected)) {
    must(cores.time() - began < minutes(10), "the tombstone stays");
    cores.run_for(std::chrono::milliseconds(100));
  }
  const std::chrono::duration<double> took = cores.time() - began;
  cores.run_for(seconds(30));
  std::printf("| %zu | %zu | %.1f s | %zu |\n", members, idle_bytes, took.count(),
              static_cast<std::size_t>(cores.census_bytes / members));
}

}  // namespace

int main(int count, char** arguments) {
  std::vector<std::size_t> sizes;
  for (int i = 1; i < count; ++i) sizes.push_back(std::strtoul(arguments[i], nullptr, 10));
  if (sizes.empty()) sizes = {10, 100, 1000};
  std::puts(
      "| members | bytes that an idle one sends a minute | a census takes | bytes that each sends "
      "for it |\n| ---: | ---: | ---: | ---: |");
  for (const std::size_t members : sizes) measure(members);
}
