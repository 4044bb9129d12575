// Writes that may be too many for one transaction.
#pragma once

#include <cstddef>

#include "store/store.h"

namespace rejoin {

// Each transaction offers the same steps in the same order. It skips those that earlier
// transactions have committed, and all from the first one that does not fit.
class SplitWrites {
 public:
  SplitWrites(Store& store, std::size_t committed) : store_(store), done_(committed) {}

  // Fails if the step does, or if it does not even fit into an empty transaction.
  template <class Step>
  Status offer(const Step& step) {
    if (offered_++ != done_) return {};
    const bool is_first = store_.writes.size() == 0;
    const std::size_t savepoint = store_.writes.savepoint();
    Status written = step();
    if (written) ++done_;
    if (!exceeds_limit(written)) return written;
    store_.writes.rollback_to(savepoint);
    return is_first ? written : Status();
  }
  // Leaves the step out if it does not fit into an empty transaction.
  template <class Step>
  Status offer_unless_too_large(const Step& step) {
    Status written = offer(step);
    if (!exceeds_limit(written)) return written;
    ++done_;
    return {};
  }
  std::size_t done() const { return done_; }
  bool has_skipped() const { return offered_ > done_; }

 private:
  static bool exceeds_limit(const Status& status) {
    return !status && status.error().code == ErrorCode::limit_exceeded;
  }

  Store& store_;
  std::size_t done_;
  std::size_t offered_ = 0;
};

}  // namespace rejoin
