// The question that a node asks before it drops its copy of a space, and the peer's answer
// (docs/internals/protocol.md, "Removing spaces").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/history.h"

namespace rejoin::node {

// The position of a Copy::Kind::check. A confirmation repeats it, followed by encode_missing() if
// it `needs_events`.
struct DropCheck {
  std::uint64_t nonce = 0;
  bool needs_disk = false;
  bool needs_events = false;
  Clock writes = {};

  std::string encoded() const;
  static std::optional<DropCheck> decode(std::string_view bytes);
};

std::string encode_missing(const std::vector<MissingWrites>& missing);
std::optional<std::vector<MissingWrites>> decode_missing(std::string_view bytes);

// Whether this node has the event of one of `writes` that the peer lacks. The lists are the writes
// whose events each of them lacks.
bool has_only_event(const Clock& writes, std::vector<MissingWrites> ours,
                    const std::vector<MissingWrites>& theirs);

}  // namespace rejoin::node
