// Receives one attachment into its partial file. It decides which chunks to request, and Fetcher
// decides from which peer.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>

#include "attachments/content.h"

namespace rejoin::node::attachments {

class Download {
 public:
  static constexpr std::uint32_t window = 32;  // chunks; the width of a request's mask

  Download(Files& files, const Reference& reference)
      : files_(files), reference_(reference), link_(reference.key) {}

  // Verifies the next part of what an earlier attempt has stored. Returns false at the end.
  bool resume();

  std::uint32_t next() const { return next_; }  // all earlier chunks are verified
  bool is_complete() const { return next_ == chunk_count(reference_); }
  std::uint64_t received() const;

  // These return a mask of chunks from next() on.
  std::uint32_t request_all();   // that are missing in the window
  std::uint32_t request_more();  // that are new in the window, or were skipped by the sender

  bool expects(std::uint32_t index) const {
    return index >= next_ && index < requested_ && !early_.contains(index);
  }
  // `corrupt` if this record, or an earlier one that waited for it, is wrong.
  Status take(std::uint32_t index, std::string_view record);

 private:
  std::uint32_t missing_between(std::uint32_t from, std::uint32_t to) const;
  Status verify_stored();
  Error mismatch() const;

  Files& files_;
  const Reference reference_;
  std::uint32_t next_ = 0;
  Digest link_;                    // of the chunk `next_`
  std::uint32_t requested_ = 0;    // the end of the requests
  std::uint32_t arrived_ = 0;      // the end of the arrivals
  std::uint32_t repeated_ = 0;     // gaps before this were requested again
  std::set<std::uint32_t> early_;  // stored, but they cannot be verified yet
};

}  // namespace rejoin::node::attachments
