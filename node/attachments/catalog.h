// The replicated list of a space's attachments (docs/internals/formats.md, "Attachments").
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "attachments/reference.h"
#include "core/core.h"
#include "rejoin/crdt/history.h"

namespace rejoin::node::attachments {

inline constexpr std::size_t holders_max = 16;
inline constexpr std::size_t places_max = 32;

struct CatalogEntry {
  bool exists = false;
  bool is_erased = false;
  std::vector<std::string> holders = {};  // sorted
  bool is_required = false;               // nodes that fetch on demand keep a copy too

  bool lists(const std::string& node) const;
  bool lists_other_than(const std::string& node) const {
    return holders.size() > (lists(node) ? 1U : 0U);
  }
};

bool has_catalog(const Document& document);
// Whether a change at the path can affect the catalog.
bool affects_catalog(const Path& path);
CatalogEntry read_entry(const Document& document, const Reference& reference);
// Whether the clock includes every write that the entry shows.
bool is_entry_within(const Document& document, const Reference& reference, const Clock& clock);
// The same for its flag `erased` alone.
bool is_erasure_within(const Document& document, const Reference& reference, const Clock& clock);

// Identifies an attachment in a device's report.
std::uint64_t reported_id(const std::string& space, const Reference& reference);

// Writes the entry again, so that no concurrent garbage collection removes it.
Status renew_entry(Transaction& transaction, const Reference& reference);
Status add_holder(Transaction& transaction, const Reference& reference, const std::string& node);
Status remove_holder(Transaction& transaction, const Reference& reference, const std::string& node);
Status set_required(Transaction& transaction, const Reference& reference, bool is_required);
Status remove_entry(Transaction& transaction, const Reference& reference);

// The hashed paths at which a reference has been written, by which an erasure finds content whose
// reference was overwritten or removed.
using Places = std::set<std::string>;
// Beyond places_max, it drops one of the two most similar places.
void add_place(Places& places, const Path& path);
// Whether the entry exists, lacks one of the places, and has room for it.
bool lacks_places(const Document& document, const Reference& reference, const Places& places);
Status record_places(Transaction& transaction, const Reference& reference, const Places& places);

// The references in the values and in the path of a write.
void find_written_references(const Written& write,
                             const std::function<void(const Reference&)>& visit);

// Renews the entries of all references in a local commit to a durable space, and records their
// places. Garbage collection is safe only if this follows each commit at once, before the core's
// outputs are taken.
using Renewal = std::function<Status(Transaction&)>;
void renew_references(const Event& event, const std::function<void(const Renewal&)>& commit);

// Adds the references that the document holds at and below the path.
void collect_references(const Document& document, const Path& path, std::set<Reference>& into);
// Adds the references whose entries record a place at or below the path. It reads one page of the
// catalog, which begins at the name `from`, and returns the beginning of the next, if there is one.
std::optional<std::string> collect_former_references(const Document& document, const Path& path,
                                                     const std::string& from,
                                                     std::set<Reference>& into);
// Makes the holders delete the content at once, unless another value refers to it. Removes the
// places at and below the erased path.
Status mark_erased(Transaction& transaction, const std::set<Reference>& references,
                   const Path& path);

}  // namespace rejoin::node::attachments
