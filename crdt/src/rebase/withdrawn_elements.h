// The unsent insertions and moves of one list, log or text, while a rebase replaces the sequence.
#pragma once

#include <map>
#include <vector>

#include "rebase/split_writes.h"
#include "rejoin/crdt/document.h"
#include "store/store.h"

namespace rejoin {

// Removes an element, if the sequence shows it.
Status remove_element(Store& store, NodeIndex sequence, const Dot& element);

class WithdrawnElements {
 public:
  // Removes the insertions that `known` does not include, in the open transaction. Those of a
  // log are only noted.
  // `scratch` keeps the maps that some of them are.
  Status withdraw(Store& store, NodeIndex sequence, const std::vector<Sequence>& known,
                  Document& scratch);
  // Inserts them again, each after the nearest known element that preceded it. A log gets them at
  // its end. Does nothing if the sequence was inside an element that is gone.
  // With `records`, it leaves their new ids for other replicas (reinsertions.h).
  Status restore(Store& store, Store& scratch, bool records, SplitWrites& writes);

 private:
  // Consecutive live elements.
  struct Run {
    enum class Kind { known, inserted, moved };
    Kind kind = Kind::known;
    Dot first;
    std::size_t count = 1;
    std::string text = {};
    std::vector<Value> values = {};
    std::size_t bytes = 0;  // of these two
    Dot copy = {};          // its new first dot
  };

  void append(Run run);
  template <class Elements>
  void read(const Store& store, const Elements& elements, const std::vector<Sequence>& known);
  Status insert(Store& store, NodeIndex sequence, std::size_t at, Run& run, Store& scratch,
                SplitWrites& writes) const;
  // `renamed` has the inserted runs by their old first dots.
  static Status move_marks(Store& store, NodeIndex text, const std::map<Dot, const Run*>& renamed);

  Path path_;
  std::vector<Run> runs_;
};

}  // namespace rejoin
