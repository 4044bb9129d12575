// What is worked out of a cell and all below it, and kept to be brought up to date: an operation
// that needs to know something of thousands of cells looks at those that changed since the last
// one.
#pragma once

#include <vector>

#include "rejoin/crdt/path.h"
#include "writers/element_id.h"

namespace rejoin {

// Belongs to one cell. Made, and brought up to date, within transactions or in Memos::share(), so
// that others may read one that is up to date meanwhile. The store says what changed; a memo of a
// kind knows what that means to it.
class Memo {
 public:
  virtual ~Memo() = default;

  bool is_current() const { return !anew_ && changed_.empty(); }

 protected:
  // Takes what changed since the last time: false when all is to be worked out anew.
  bool take_changed(std::vector<Step>& changed) {
    changed.swap(changed_);
    changed_.clear();
    if (!anew_) return true;
    anew_ = false;
    seen_.clear();
    return false;
  }
  void begin_anew() {
    anew_ = true;
    changed_.clear();
  }
  // Of a list or log: the elements up to these writes, by replica index, are in it.
  std::vector<Sequence>& seen() { return seen_; }

 private:
  friend class Memos;
  // Whether it is kept for as long as its cell is in memory, however many memos there are.
  virtual bool is_costly() const { return false; }

  std::vector<Step> changed_;  // children at or below which something changed
  std::vector<Sequence> seen_;
  bool anew_ = true;
};

}  // namespace rejoin
