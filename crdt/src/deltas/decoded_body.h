// What a delta's body says, before any of it is taken in.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "formats/cell_codec.h"
#include "rejoin/crdt/delta.h"
#include "rejoin/crdt/path.h"

namespace rejoin {

// A path told by what it does not share with the one before it.
struct PathRest {
  std::size_t shared = 0;
  std::vector<Step> steps;
};

// What a delta's body says, or one part of it. Replica numbers are those of its table.
struct DecodedBody {
  struct Removal {
    PathRest path;
    LocalDot dot;
    Clock clock;
    bool keep_self;
  };
  struct NamedCell {
    PathRest path;
    DecodedCell cell;
  };
  std::vector<ReplicaId> table;
  Clock floor;
  Clock element_floor;
  Clock forgotten;
  std::vector<Removal> removals;
  std::vector<NamedCell> cells;
};

// What the sender of a delta has seen, retired ids included.
struct SeenThere {
  const Clock& clock;
  const Clock& retired;
  Sequence operator()(const ReplicaId& id) const {
    const Sequence listed = clock.get(id);
    return listed != 0 ? listed : retired.get(id);
  }
};

// `may_forget`: the delta tells of a whole state, and so also of what was forgotten there.
Result<DecodedBody> decode_body(std::string_view body, bool may_forget,
                                const SeenThere& seen_there);

}  // namespace rejoin
