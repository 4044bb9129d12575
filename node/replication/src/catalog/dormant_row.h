// What the node keeps of a dormant space beside its checkpoint (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replica/suspension.h"

namespace rejoin::node {

struct DormantRow {
  std::string name;
  StateHash digest;  // Replica::digest()
  StateHash state;
  std::uint64_t number = 0;  // grows with each row that the store gets

  // When it wakes by itself.
  Micros due = never;
  std::optional<std::uint64_t> due_millis;  // by the wall clock
  Micros changed_at{0};

  // For Core::status() and Core::space_options().
  HistoryPolicy history = HistoryPolicy::none();
  ReplicaId writer;
  Clock clock;
  std::uint64_t cells = 0;
  std::uint64_t touches = 0;

  // Slots and epochs are those of the process that wrote the row.
  struct Link {
    Slot slot = 0;
    std::uint32_t epoch = 0;
    suspension::PeerMemo memo;

    template <class Codec>
    void transcode(Codec& codec) {
      codec(slot, epoch, memo);
    }
  };
  std::vector<Link> links;
  std::string memo;  // replica/suspension.h

  SpaceSet::Entry entry() const { return {position_of(name), combine_hashes(digest, state, name)}; }

  // The name is in the key.
  template <class Codec>
  void transcode(Codec& codec) {
    codec(digest, state, number, due, due_millis, changed_at, history.kind, history.age,
          history.bytes, writer, clock, cells, touches, links, memo);
  }
};

}  // namespace rejoin::node
