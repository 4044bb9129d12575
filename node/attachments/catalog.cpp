#include "attachments/catalog.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/crdt/value_scan.h"

namespace rejoin::node::attachments {
namespace {

constexpr std::string_view holders_field = "holders";
constexpr std::string_view used_field = "used";
constexpr std::string_view erased_field = "erased";
constexpr std::string_view required_field = "required";
constexpr std::string_view places_field = "places";
constexpr std::size_t place_step_digits = 16;
constexpr std::size_t former_references_page = 256;  // entries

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

// The place of a path begins with the places of its ancestors. It ends with the first step that is
// not a map, because nothing below that can be erased separately.
std::string hashed_place(const Path& path) {
  std::string place;
  for (const Step& step : path.steps()) {
    const std::string input =
        place + static_cast<char>(step.type) + std::string(step.key.contents());
    place += sha256(input).to_string().substr(0, place_step_digits);
    if (step.type != Type::map) break;
  }
  return place;
}

// Tells whether a hashed place is at or below a name, whatever type the name had.
auto is_below_name(const Path& path) {
  std::vector<std::string> names;
  for (const Path& typed : with_every_type(path)) names.push_back(hashed_place(typed));
  return [names = std::move(names)](const std::string& place) {
    return std::ranges::any_of(names,
                               [&](const std::string& name) { return place.starts_with(name); });
  };
}

// Keeps distant places, so that many writes to one subtree do not displace the record of another.
void trim_places(Places& places) {
  while (places.size() > places_max) {
    auto most_similar = places.begin();
    std::ptrdiff_t longest = 0;
    for (auto place = places.begin(); std::next(place) != places.end(); ++place) {
      const auto shared = std::ranges::mismatch(*place, *std::next(place)).in1 - place->begin();
      if (shared <= longest) continue;
      longest = shared;
      most_similar = place;
    }
    places.erase(most_similar);
  }
}

Places recorded_places(const MapView& root, const Reference& reference) {
  Places places;
  const SetView stored = root.map(attachments_map).map(file_name(reference)).set(places_field);
  for (const Value& place : stored.elements()) places.emplace(place.contents());
  return places;
}

Status change_places(Transaction& transaction, const Reference& reference,
                     const std::function<void(Places&)>& change) {
  const Places before = recorded_places(transaction.root(), reference);
  Places after = before;
  change(after);
  SetRef stored = entry_in(transaction, reference).set(places_field);
  for (const std::string& place : before) {
    if (!after.contains(place)) REJOIN_TRY(stored.remove(Value(place)));
  }
  for (const std::string& place : after) {
    if (!before.contains(place)) REJOIN_TRY(stored.add(Value(place)));
  }
  return {};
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

void add_place(Places& places, const Path& path) {
  if (is_hidden(path.steps())) return;
  places.insert(hashed_place(path));
  trim_places(places);
}

bool lacks_places(const Document& document, const Reference& reference, const Places& places) {
  const Places recorded = recorded_places(document.root(), reference);
  return recorded.size() < places_max && !std::ranges::includes(recorded, places) &&
         document.exists(entry_path(reference));
}

Status record_places(Transaction& transaction, const Reference& reference, const Places& places) {
  return change_places(transaction, reference, [&](Places& recorded) {
    recorded.insert(places.begin(), places.end());
    trim_places(recorded);
  });
}

void find_written_references(const Written& write,
                             const std::function<void(const Reference&)>& visit) {
  find_references(write.text, visit);
  for (const Value& value : write.values) find_references(value.contents(), visit);
  for (const Step& step : write.path.steps()) find_references(step.key.contents(), visit);
}

void renew_references(const Event& event, const std::function<void(const Renewal&)>& commit) {
  bool has_references = false;
  find_references(event.encoded(), [&](const Reference& /*found*/) { has_references = true; });
  if (!has_references) return;
  std::map<Reference, Places> references;
  for (const Written& write : writes_of(event)) {
    // The path of a removal can contain a reference. A renewal would undo its erasure.
    if (write.kind == Written::Kind::remove || write.kind == Written::Kind::remove_below) continue;
    find_written_references(
        write, [&](const Reference& found) { add_place(references[found], write.path); });
  }
  if (references.empty()) return;
  const auto renew = [&](Transaction& transaction) -> Status {
    for (const auto& [reference, places] : references) {
      REJOIN_TRY(renew_entry(transaction, reference));
      REJOIN_TRY(record_places(transaction, reference, places));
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
  for (const Path& typed : with_every_type(path)) {
    for (ValueScan scan(typed); !scan.is_done();) scan.step(document, note);
  }
}

std::optional<std::string> collect_former_references(const Document& document, const Path& path,
                                                     const std::string& from,
                                                     std::set<Reference>& into) {
  const auto is_erased = is_below_name(path);
  const std::vector<Child> page =
      children_from(document.root().map(attachments_map), "", from, former_references_page);
  for (const Child& child : page) {
    const std::optional<Reference> reference = parse_file_name(child.name);
    if (!reference) continue;
    if (std::ranges::any_of(recorded_places(document.root(), *reference), is_erased)) {
      into.insert(*reference);
    }
  }
  if (page.size() < former_references_page) return std::nullopt;
  return page.back().name + '\0';
}

Status mark_erased(Transaction& transaction, const std::set<Reference>& references,
                   const Path& path) {
  const auto is_erased = is_below_name(path);
  for (const Reference& reference : references) {
    REJOIN_TRY(entry_in(transaction, reference).flag(erased_field).set(true));
    REJOIN_TRY(change_places(transaction, reference,
                             [&](Places& recorded) { std::erase_if(recorded, is_erased); }));
  }
  return {};
}

}  // namespace rejoin::node::attachments
