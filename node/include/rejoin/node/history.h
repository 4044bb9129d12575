// Looking back at a space that keeps its history (SpaceConfig::history): who wrote what, when and
// why, what stood there before, and how all of it stood at any time. docs/concepts/history.md
// explains it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/chain.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/event.h"
#include "rejoin/crdt/history.h"
#include "rejoin/crdt/redact.h"
#include "rejoin/node/history_policy.h"

namespace rejoin::node {

// Where a history begins of which a window is kept: the events of these writes have left it.
struct HistoryStart {
  Clock clock;
  HybridTime time;  // they were written by then
  friend bool operator==(const HistoryStart&, const HistoryStart&) = default;
};

// An event, and those of its writes that were made at a place or below it, or above it where they
// took away what was there.
struct PastEvent {
  EventPtr event;
  std::vector<Written> writes;
};

struct HistoryQuery {
  std::size_t limit = 100;  // the newest so many
  // Only what is within this clock; nothing: all.
  std::optional<Clock> until = std::nullopt;
};

// Why something reads as it does.
struct Reason {
  Origin origin;
  EventPtr event;  // that wrote it; null where it came here without its events, or they have left
  // What the event's write took away there, oldest first.
  struct Former {
    Dot dot;
    EventPtr event;  // null as above
    std::optional<Value> value;
  };
  std::vector<Former> overwrote;
  // What it put into a list, as far as it is there and stands together: the origin has the first.
  std::vector<Value> values;
};

// One difference between two versions: `path` is a JSON pointer (RFC 6901) into the JSON view, the
// values are JSON; empty where nothing was there.
struct Difference {
  std::string path;
  std::string before;
  std::string after;
};

namespace history {
// Compares two versions of a document, as Space::diff() does.
Result<std::vector<Difference>> differences(const Document& before, const Document& after,
                                            const Path& place);
}  // namespace history

// What has happened since a cursor, for those who feed it to something else: a search index, an
// event bus.
struct Feed {
  // One after the other, never one before what it depends on. Where writes came here without their
  // events, `missing` says so instead: read their places anew.
  struct Step {
    EventPtr event;  // null where `missing`
    std::optional<MissingWrites> missing = {};
    Clock cursor = {};  // to go on behind this step
  };
  std::vector<Step> steps;
};

using rejoin::erasures_map;
// The map that lists a space's attachments and their holders.
inline constexpr std::string_view attachments_map = "rejoin.attachments";
// The map that declares its search indexes.
inline constexpr std::string_view indexes_map = "rejoin.indexes";
// Whether nodes maintain the map with this name at the root of a space.
inline bool is_node_map(std::string_view name) {
  return name == erasures_map || name == attachments_map || name == indexes_map;
}

// A request to destroy what stood at a place (Space::erase), and who has done it.
struct Erasure {
  std::string id;  // names the event that asked for it
  std::uint64_t time_millis = 0;
  std::string author;
  std::string note;
  std::map<std::string, std::uint64_t> done;  // by member, when: milliseconds since 1970
  std::vector<std::string> open;              // members and devices that have not, as known here
  // Devices that may have the content and will never confirm: "revoked", "removed" or "replaced".
  std::map<std::string, std::string> lost = {};
};

// Where the hash chain of a writer (chain.h) ends, or was at some time.
struct ChainHead {
  Sequence last = 0;  // of the event that it was made with
  Digest link;
  friend bool operator==(const ChainHead&, const ChainHead&) = default;
};
using Heads = std::map<ReplicaId, ChainHead>;

// The history of one space in the directory of a stopped node.
struct AuditedSpace {
  std::string name;
  std::uint64_t events = 0;
  std::uint64_t redacted = 0;  // of which something was destroyed on request (Space::erase)
  std::vector<MissingWrites> missing;
  std::optional<HistoryStart> start;  // of a window that something has left
  Heads heads;                        // of writers of whom no event was ever missing
  // Writers with an expected head (below) that is older than the window, so that it proves nothing.
  std::vector<ReplicaId> heads_left;
  std::string broken;  // the first event, or link, that is not as it should be; empty: all are
};

// Verifies every hash chain in a node's history, and that it reaches as far as the node's store.
// `expected`: heads by space, noted here or at another member before; a chain that does not lead to
// them is broken. O(history). Changes nothing. `not_found` where no history is kept, `busy` while a
// node runs there, `corrupt` when a file cannot be read. Returns the application's spaces, and a
// system space only if its history is broken.
Result<std::vector<AuditedSpace>> audit(const std::string& directory,
                                        const std::map<std::string, Heads>& expected = {});

struct Audit {
  std::vector<AuditedSpace> spaces;         // the application's
  std::vector<AuditedSpace> system_spaces;  // the node's own, if they keep a history
};

// Like audit(), but reports system spaces as well.
Result<Audit> audit_store(const std::string& directory,
                          const std::map<std::string, Heads>& expected = {});

}  // namespace rejoin::node
