// The event that the open transaction writes, as far as it is written.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cells/effect.h"
#include "nodes/node.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "sequence/hunks.h"
#include "state/cells.h"

namespace rejoin {

struct OpenEvent {
  TransactionOptions options;
  Sequence first = 0;
  std::size_t writes = 0;
  std::string effects;
  std::vector<ReplicaIndex> replicas;  // named by effects; the index in the event is one more
  std::vector<std::uint32_t> numbers;  // that index, by replica; 0: not named yet
  std::vector<NodeIndex> path;         // of the last effect, root excluded

  // The effect that successive writes to one sequence go into: typing on is one insertion, deleting
  // on one removal. It is encoded when something else follows.
  struct SequenceEffect {
    NodeIndex node = no_node;  // no_node: none is open
    EffectKind kind = EffectKind::list_insert;
    ElementId left;
    ElementId right;
    ElementId next;  // the id with which an insertion would go on
    std::uint64_t count = 0;
    std::string content;  // encoded values, or text
    std::vector<SequenceRemoval> removals;

    void clear() {
      node = no_node;
      content.clear();
      removals.clear();
    }
  };
  SequenceEffect open;

  // Edits of the sequence waiting_at_, not yet done: they only gather here until anything
  // else is written or read. `texts` for a text, `values` for a list or log.
  Hunks<std::string> texts;
  Hunks<std::vector<Value>> values;
  template <class Buffer>
  Hunks<Buffer>& waiting() {
    if constexpr (std::is_same_v<Buffer, std::string>) {
      return texts;
    } else {
      return values;
    }
  }

  struct Savepoint {
    std::size_t writes;
    std::size_t effects;
    std::size_t undo;
    std::size_t index;    // length of our own index
    Sequence index_last;  // and what its last item said
    Sequence sequence;
    StateHash hash;
    std::vector<NodeIndex> path;
    std::size_t changed;  // nodes that watchers are to hear of
    Cells::Awaiting awaiting;
  };
  std::vector<Savepoint> savepoints;  // the first is the beginning

  void clear() {
    writes = 0;
    effects.clear();
    for (const ReplicaIndex named : replicas) numbers[named] = 0;
    replicas.clear();
    path.clear();
    savepoints.clear();
    open.clear();
  }
  // Only small buffers are reused, because a node may have thousands of documents.
  void free_large() {
    for (std::string* buffer : {&effects, &open.content}) {
      // An assignment would keep the capacity.
      if (buffer->capacity() > bytes_kept_max) std::string().swap(*buffer);
    }
  }
  static constexpr std::size_t bytes_kept_max = 2048;

  std::uint32_t replica(ReplicaIndex replica, ReplicaIndex self) {
    if (replica == self) return 0;
    if (replica >= numbers.size()) numbers.resize(std::size_t{replica} + 1);
    std::uint32_t& number = numbers[replica];
    if (number == 0) {
      replicas.push_back(replica);
      number = static_cast<std::uint32_t>(replicas.size());
    }
    return number;
  }
};

}  // namespace rejoin
