// What a node of a large cluster keeps in memory for each member: who the members are, and how far
// everybody is with everybody's writes. Not a matter of time: it prints a table.
//
//   membership [MEMBERS...]      1000 and 10000 unless it says otherwise
//
// A few real cores load a cluster in which each member entered itself and wrote to one space, find
// their neighbours, write and come to rest. What one of them takes is what is free once it is gone.
#include <malloc.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "cores.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace {

using namespace rejoin;
using std::chrono::seconds;

// Cores; the other members are leaves that talk with others, so that nobody looks for them.
constexpr std::size_t real = 12;
constexpr const char* space = "main";

void must(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "membership: %s\n", what);
  std::exit(1);
}

std::string name_of(std::size_t member) { return "node-" + std::to_string(member); }
std::string endpoint_of(std::size_t member) {
  return "tcp://10.0." + std::to_string(member / 250) + '.' + std::to_string(member % 250) +
         ":7000";
}

ReplicaId id_of(std::size_t member, bool of_members) {
  const StateHash drawn = hash_bytes(name_of(member) + (of_members ? "m" : "w"));
  ReplicaId id;
  for (std::size_t i = 0; i < 8; ++i) {
    id.bytes[i] = static_cast<std::uint8_t>(drawn.low >> 8 * i);
    id.bytes[8 + i] = static_cast<std::uint8_t>(drawn.high >> 8 * i);
  }
  return id;
}

// As if each member had written once, one after the other.
template <class Write>
Document written_by(std::size_t members, bool of_members, const Write& write) {
  Document document(id_of(0, of_members));
  for (std::size_t i = 0; i < members; ++i) {
    document.become(id_of(i, of_members));
    Transaction transaction =
        document.begin({HybridTime::from_millis(1'600'000'000'000 + i), "", ""});
    must(write(transaction.root(), i).ok(), "a write is refused");
    transaction.commit();
  }
  return document;
}

std::size_t allocated() {
  const struct mallinfo2 now = ::mallinfo2();
  return now.uordblks + now.hblkhd;
}

struct Memory {
  std::size_t all = 0;        // of a node
  std::size_t documents = 0;  // of that, the two spaces
  std::size_t neighbours = 0;
};

Memory measure(std::size_t members) {
  const Document list = written_by(members, true, [](MapRef root, std::size_t i) {
    return root.reg(name_of(i)).set(Value(endpoint_of(i) + (i >= real ? "\n\nleaf" : "")));
  });
  const Document work = written_by(members, false, [](MapRef root, std::size_t i) {
    return root.reg("last").set(Value(static_cast<std::int64_t>(i)));
  });

  bench::Cores cores;
  for (std::size_t i = 0; i < real; ++i) {
    node::CoreOptions options;
    options.name = name_of(i);
    options.overlay.emplace().endpoint = endpoint_of(i);
    options.random_seed[0] = i + 1;
    // The first event after a start names all that its writer has seen. Events that are kept to be
    // sent again have a bound of their own, and are not what is measured.
    options.recent_bytes_max = 0;
    for (std::size_t other = 0; other < real; ++other) {
      if (other != i) options.peers.push_back(name_of(other));
    }
    node::Core& core = cores.start(std::move(options), false);
    for (const Document* document : {&list, &work}) {
      node::StoredSpace stored;
      stored.name = document == &list ? node::members_space : space;
      stored.replica = id_of(i, document == &list);
      stored.document = Document(stored.replica);
      must(stored.document.join(*document).ok(), "a state is not joined");
      must(core.open_space(std::move(stored), cores.now()).ok(), "a space does not open");
    }
  }
  const auto agree = [&] {
    for (std::size_t i = 1; i < real; ++i) {
      for (const char* each : {node::members_space, space}) {
        if (cores[name_of(i)].document(each).hash() != cores[name_of(0)].document(each).hash()) {
          return false;
        }
      }
    }
    return true;
  };
  for (std::size_t i = 0; i < real; ++i) cores.drain(name_of(i));
  cores.run_for(seconds(10));
  for (int round = 0; round < 3; ++round) {
    for (std::size_t i = 0; i < real; ++i) {
      const auto written = cores[name_of(i)].transact(
          space, "", "", [&](Transaction& t) { return t.root().reg("last").set(Value(round)); },
          cores.now());
      must(written.ok(), "a write is refused");
      cores.drain(name_of(i));
      cores.run_for(seconds(1));
    }
  }
  must(cores.run_until(agree, seconds(60)), "the nodes do not agree");
  cores.run_for(seconds(10));

  const node::Core& measured = cores[name_of(0)];
  must(measured.members().size() == members, "not all are members");
  Memory memory;
  memory.neighbours = measured.neighbours().size();
  memory.documents = measured.document(space).memory_bytes() +
                     measured.document(node::members_space).memory_bytes();
  const std::size_t before = allocated();
  cores.stop(name_of(0));
  memory.all = before - allocated();
  return memory;
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<std::size_t> sizes;
  for (int i = 1; i < argc; ++i) sizes.push_back(std::strtoull(argv[i], nullptr, 10));
  if (sizes.empty()) sizes = {1000, 10'000};
  std::printf(
      "| members | neighbours | memory of a node | a member | of it, in documents |\n"
      "| --- | --- | --- | --- | --- |\n");
  for (const std::size_t members : sizes) {
    must(members >= real, "MEMBERS: at least 12");
    const Memory memory = measure(members);
    std::printf("| %zu | %zu | %zu | %zu | %zu |\n", members, memory.neighbours, memory.all,
                memory.all / members, memory.documents / members);
  }
}
