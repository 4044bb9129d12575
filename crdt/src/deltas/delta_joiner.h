// Taking in what another replica sent as cells: the causal join.
#pragma once

#include <optional>
#include <vector>

#include "deltas/decoded_body.h"
#include "rejoin/crdt/delta.h"
#include "store/store.h"

namespace rejoin {

// Whether a node is a sequence with an element, live or not, that `clock` includes.
bool has_element_within(const Node& node, const std::vector<Sequence>& clock);
// Likewise, for an element that `clock` does not include.
bool has_element_beyond(const Node& node, const std::vector<Sequence>& clock);

class DeltaJoiner : StoreWorker {
 public:
  using StoreWorker::StoreWorker;

  Result<Applied> join(const Delta& delta);
  void read_ahead(const Delta& delta);  // only loads what join() would load

  // One replica's part of a counter. It includes increments that the sender has reset and
  // forgotten, and later ones.
  struct StalePart {
    Path counter;
    ReplicaId replica;
  };
  struct Rebasing {
    std::size_t removed_min = 0;  // see late_elements.h
    std::vector<StalePart> stale_parts = {};  // found by the join
  };
  // Joins a complete delta for a rebase.
  Result<Applied> join_adopting(const Delta& delta, Rebasing& rebase) {
    rebase_ = &rebase;
    return join(delta);
  }

  // Takes over the clock and the retired ids of `delta`. `retired_there` are those of its sender.
  void take_clocks(const Delta& delta, const Clock& retired_there, Writers::Floors floors);

  // Joins a part of a state, after take_clocks(). `ours` is what was seen here without that state.
  // No replica number may be added before end_part(). `rebase` is null except in a rebase.
  void begin_part(const Clock& ours, const Clock& theirs, Rebasing* rebase);
  // `cell` is all that the sender has at this node, except perhaps for elements that are here. A
  // list must come before the cells below it. Throws LoadError before it changes anything.
  void join_in_part(NodeIndex index, DecodedCell& cell, bool has_all_elements);
  void join_in_part(SubtreeRemoval removal, const Clock& retired_there,
                    const Clock& forgotten_there);
  void end_part();

 private:
  // What a join has to remember until its end.
  struct Joining {
    bool complete;  // cells come with all that is there, from somebody who may have forgotten
                    // removals
    std::vector<Sequence> ours;  // what was seen before, by replica index
    std::vector<Sequence> theirs;
    std::vector<NodeRef> told;  // the cells that came, if `complete` or `unbased` is set
    std::vector<NodeIndex> below_lists;
    WriteIndex::NewItems items;
    std::vector<NodeRef> logs = {};
    std::vector<ElementRange> reinserted = {};  // old ids of elements that were here before
    // `theirs` for ids that the base lacks, but that have arrived here since; empty if none has.
    std::vector<Sequence> unbased = {};
    std::vector<NodeRef> removed = {};  // roots of removed subtrees
  };
  // These bring all that the join changes into memory, so that it cannot fail halfway.
  Status load(FunctionRef<void()> loading);
  void load_targets(const DecodedBody& body, const Delta& delta, const SeenThere& seen_there);
  void load_judged_elements(NodeIndex index, const std::vector<Sequence>& theirs);
  void load_judged(const Delta& delta, const SeenThere& seen_there);
  std::vector<Sequence> unbased_of(const Delta& delta) const;
  void join_body(DecodedBody& body, const Clock& retired_there, Joining& joining);
  void join_cell(NodeIndex index, DecodedCell& cell, Joining& joining);
  void note_reinsertion(NodeIndex index, Joining& joining);
  void remove_reinserted_entries(const Joining& joining);
  void join_absent(const Delta& delta, Joining& joining);
  void remove_untold(NodeIndex index, const DecodedSequence& decoded,
                     const std::vector<Sequence>& theirs);
  void remove_unlisted(NodeIndex index, std::vector<ElementRange> alive,
                       const std::vector<Sequence>& seen);
  bool adopts(const Node& node, const DecodedSequence& decoded, const Joining& joining) const;
  void adopt_sequence(NodeIndex index, DecodedSequence& decoded, Joining& joining);

  std::optional<Joining> part_;
  Rebasing* rebase_ = nullptr;  // null except in a rebase
};

}  // namespace rejoin
