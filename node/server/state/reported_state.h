// What a watch has reported so far, as one digest per cell.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "rejoin/crdt/document.h"

namespace rejoin::node {

// The kernel reports some changes as "anything below this ancestor". Comparing digests shows
// whether the watched path itself changed, so that a watch does not reveal writes next to it.
class ReportedState {
 public:
  // Starts from the current content of `places`.
  ReportedState(const Document& document, Path place);

  // Records that the current content of `path`, at or below one of the places, was reported.
  void update(const Document& document, const Path& path);
  // Records all of the places. Returns false if they are known to be unchanged; once they have had
  // more than 10,000 cells, that is never known.
  bool update_all(const Document& document);

 private:
  Path place_;
  std::map<Path, std::uint64_t> digests_;
  bool is_too_large_ = false;
};

}  // namespace rejoin::node
