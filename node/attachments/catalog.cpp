#include "attachments/catalog.h"

#include <algorithm>

#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/value_scan.h"

namespace rejoin::node::attachments {
namespace {

constexpr std::string_view holders_field = "holders";
constexpr std::string_view used_field = "used";
constexpr std::string_view erased_field = "erased";
constexpr std::string_view required_field = "required";

MapRef entry_in(Transaction& transaction, const Reference& reference) {
  return transaction.root().map(attachments_map).map(file_name(reference));
}

Path entry_path(const Reference& reference) {
  return Path().map(attachments_map).map(file_name(reference));
}

bool is_within(const Document& document, const Path& path, const Clock& clock) {
  return std::ranges::all_of(document.origins(path),
                             [&](const Origin& origin) { return clock.includes(origin.first); });
}

}  // namespace

bool CatalogEntry::lists(const std::string& node) const {
  return std::ranges::binary_search(holders, node);
}

bool has_catalog(const Document& document) {
  return document.root().contains(attachments_map, Type::map);
}

bool affects_catalog(const Path& path) {
  return path.is_root() || path.steps().front().key.contents() == attachments_map;
}

CatalogEntry read_entry(const Document& document, const Reference& reference) {
  const MapView stored = document.root().map(attachments_map).map(file_name(reference));
  CatalogEntry entry{stored.exists(), stored.flag(erased_field).get()};
  for (const Value& holder : stored.set(holders_field).elements()) {
    if (holder.is_string()) entry.holders.emplace_back(holder.contents());
  }
  std::ranges::sort(entry.holders);
  entry.is_required = stored.flag(required_field).get();
  return entry;
}

bool is_entry_within(const Document& document, const Reference& reference, const Clock& clock) {
  return is_within(document, entry_path(reference), clock);
}

bool is_erasure_within(const Document& document, const Reference& reference, const Clock& clock) {
  return is_within(document, entry_path(reference).child(Type::enable_flag, Value(erased_field)),
                   clock);
}

std::uint64_t reported_id(const std::string& space, const Reference& reference) {
  return hash_bytes(space + file_name(reference)).low;
}

Status renew_entry(Transaction& transaction, const Reference& reference) {
  MapRef entry = entry_in(transaction, reference);
  const Status used = entry.flag(used_field).set(true);
  return used ? entry.flag(erased_field).set(false) : used;
}

Status add_holder(Transaction& transaction, const Reference& reference, const std::string& node) {
  return entry_in(transaction, reference).set(holders_field).add(Value(node));
}

Status remove_holder(Transaction& transaction, const Reference& reference,
                     const std::string& node) {
  return entry_in(transaction, reference).set(holders_field).remove(Value(node));
}

Status set_required(Transaction& transaction, const Reference& reference, bool is_required) {
  return entry_in(transaction, reference).flag(required_field).set(is_required);
}

Status remove_entry(Transaction& transaction, const Reference& reference) {
  return transaction.root().map(attachments_map).remove(file_name(reference), Type::map);
}

void renew_references(const Event& event, const std::function<void(const Renewal&)>& commit) {
  std::set<Reference> references;
  find_references(event.encoded(), [&](const Reference& found) { references.insert(found); });
  if (references.empty()) return;
  const auto renew = [&](Transaction& transaction) -> Status {
    for (const Reference& reference : references) {
      if (Status renewed = renew_entry(transaction, reference); !renewed) return renewed;
    }
    return {};
  };
  // If it fails, the collector's second scan still finds the reference.
  commit(renew);
}

void collect_references(const Document& document, const Path& path, std::set<Reference>& into) {
  const auto note = [&](std::string_view bytes) {
    find_references(bytes, [&](const Reference& found) { into.insert(found); });
  };
  for (ValueScan scan(path); !scan.is_done();) scan.step(document, note);
}

Status mark_erased(Transaction& transaction, const std::set<Reference>& references) {
  for (const Reference& reference : references) {
    Status marked = entry_in(transaction, reference).flag(erased_field).set(true);
    if (!marked) return marked;
  }
  return {};
}

}  // namespace rejoin::node::attachments
