// The header of a stored document: its writers and its subtree removals
// (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "formats/stored_removals.h"
#include "rejoin/crdt/path.h"
#include "writers/writers.h"

namespace rejoin {

inline constexpr std::uint8_t header_format = 2;

// A header apart from any document. Replica numbers are those of `writers`.
struct StoredHeader {
  struct Removal : StoredRemoval {
    std::string key;
    std::vector<Step> steps;
  };

  Writers writers{ReplicaId()};
  std::vector<Removal> removals;

  static Result<StoredHeader> decode(std::string_view bytes);
};

// The two parts of a header, in this order.
Status read_writers(Writers& writers, Reader& in);
Result<std::vector<StoredHeader::Removal>> read_removals(const Writers& writers, Reader& in);

// A removal is a write within the clock, of what had been seen by then.
bool is_plausible(const StoredRemoval& removal, const std::vector<Step>& steps,
                  const Writers& writers);

}  // namespace rejoin
