// Offline writes that could not be merged (rebase.h), and values that a repair has replaced
// (repair.h). They stay in a hidden part of the document, and replicate with it, until somebody
// reapplies or discards them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "rejoin/crdt/document.h"
#include "rejoin/crdt/expiry.h"

namespace rejoin {

struct HeldWrite {
  enum class Reason : std::uint8_t {
    entry_expired,  // the entry that contains it has expired or was removed
    counter_reset,  // the amount includes increments from before a reset
    // The following ones cannot be reapplied.
    element_removed,  // it is inside a list or a tree
    diverged,         // a peer had another value at an equal clock
    lost_by_hubs,     // a device had received it in a read-only space
  };
  std::string id;
  Path path;  // every step is a map; the write may have any type at the last one
  Reason reason = Reason::entry_expired;
  std::string node;  // that held it
  WallTime held_at;
  std::string json;  // what was written
};
const char* to_string(HeldWrite::Reason reason);  // "entry_expired"

std::vector<HeldWrite> held_writes(const Document& document);
// The number of held writes by HeldWrite::node. It stops counting at `most`.
std::map<std::string, std::uint64_t> count_held_writes(const Document& document, std::size_t most);
// Holds the JSON text of the value at `path`, whose ancestors are maps. Replicas that hold the same
// value at the same path produce one held write.
Status hold_value(Transaction& transaction, const Path& path, HeldWrite::Reason reason,
                  const std::string& node, const std::string& json);
// Writes it again at its path, without an expiry. Registers that have a value there keep it.
// `not_found` for an unknown id.
Status reapply_held_write(Transaction& transaction, const std::string& id);
Status discard_held_write(Transaction& transaction, const std::string& id);
// Removes from all held writes what they have at or below a path.
Status erase_from_held_writes(Transaction& transaction, const Path& path);

}  // namespace rejoin
