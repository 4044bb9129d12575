// Taking in what another replica sent as cells: the causal join.
#pragma once

#include <vector>

#include "deltas/decoded_body.h"
#include "rejoin/crdt/delta.h"
#include "store/store.h"

namespace rejoin {

class DeltaJoiner : StoreWorker {
 public:
  using StoreWorker::StoreWorker;

  Result<Applied> join(const Delta& delta);

 private:
  // What a join has to remember until its end.
  struct Joining {
    bool complete;  // cells come with all that is there, from somebody who may have forgotten
                    // removals
    std::vector<Sequence> ours;  // what was seen before, by replica index
    std::vector<Sequence> theirs;
    std::vector<NodeRef> told;  // the cells that came, where it is complete
    std::vector<NodeIndex> below_lists;
    WriteIndex::NewItems items;
  };
  // These bring all that the join changes into memory, so that it cannot fail halfway.
  Status load(FunctionRef<void()> loading);
  void load_targets(const DecodedBody& body);
  void load_judged(const Delta& delta, const SeenThere& seen_there);
  void join_body(DecodedBody& body, Joining& joining);
  void join_cell(NodeIndex index, DecodedCell& cell, Joining& joining);
  void join_absent(const Delta& delta, Joining& joining);
  void remove_untold(NodeIndex index, const DecodedSequence& decoded,
                     const std::vector<Sequence>& theirs);
};

}  // namespace rejoin
