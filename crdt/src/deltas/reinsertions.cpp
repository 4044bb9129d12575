#include "deltas/reinsertions.h"

#include <algorithm>
#include <set>
#include <string>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin {
namespace {

constexpr char reinsertions_map[] = "reinserted";

// The registers of the records, by the name of their first old id.
std::vector<NodeIndex> reinsertion_cells(Store& store) {
  std::vector<NodeIndex> cells;
  const NodeIndex map = store.tree.find(Reinsertions::path());
  if (map == no_node) return cells;
  store.tree.for_each_child(map, [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    if (node.type == Type::reg && node.live > 0) cells.push_back(child);
  });
  std::ranges::sort(cells, {},
                    [&](NodeIndex cell) { return store.tree.node(cell).key.contents(); });
  return cells;
}

}  // namespace

std::optional<Reinsertions::Record> Reinsertions::decode(const Value& name, const Entry& entry) {
  const Result<Dot> first = Dot::parse(name.contents());
  Reader in(entry.value.contents());
  const std::uint64_t count = in.varint();
  const Result<Dot> first_new = Dot::parse(in.bytes(in.remaining()));
  if (!first || !first_new || !in.ok() || count == 0) return std::nullopt;
  return Record{{*first, count}, *first_new};
}

Reinsertions::Reinsertions(Store& store) {
  for (const NodeIndex cell : reinsertion_cells(store)) {
    for (const Entry& entry : std::get<Entries>(store.tree.node(cell).cell)) {
      const std::optional<Record> record = decode(store.tree.node(cell).key, entry);
      if (!record) continue;
      records_.push_back(*record);
      longest_ = std::max(longest_, record->old_ids.count);
    }
  }
  std::ranges::sort(records_, {}, [](const Record& record) { return record.old_ids.first; });
}

Path Reinsertions::path() { return Path().map(held_map).map(reinsertions_map); }

bool Reinsertions::is_record(const Store& store, NodeIndex cell) {
  const Node& node = store.tree.node(cell);
  if (node.type != Type::reg || store.tree.node(node.parent).type != Type::map) return false;
  const Value& parent = store.tree.node(node.parent).key;
  return parent.is_string() && parent.as_string() == reinsertions_map &&
         store.tree.path_of(node.parent) == path();
}

std::optional<DotRange> Reinsertions::old_ids(const Value& name, const Entries& entries) {
  std::optional<DotRange> longest;
  for (const Entry& entry : entries) {
    const std::optional<Record> record = decode(name, entry);
    if (record && (!longest || record->old_ids.count > longest->count)) longest = record->old_ids;
  }
  return longest;
}

std::optional<DotRange> Reinsertions::new_record_in(const Store& store, NodeIndex cell,
                                                    const std::vector<Sequence>& seen) {
  if (!is_record(store, cell)) return std::nullopt;
  Entries unseen;
  for (const Entry& entry : std::get<Entries>(store.tree.node(cell).cell)) {
    if (entry.sequence > seen[entry.replica]) unseen.push_back(entry);
  }
  return old_ids(store.tree.node(cell).key, unseen);
}

std::vector<Dot> Reinsertions::direct_copies_of(const Dot& old_id) const {
  std::vector<Dot> copies;
  auto record = std::ranges::upper_bound(records_, old_id, {},
                                         [](const Record& one) { return one.old_ids.first; });
  while (record != records_.begin()) {
    --record;
    const Sequence offset = old_id.sequence - record->old_ids.first.sequence;
    if (record->old_ids.first.replica != old_id.replica || offset >= longest_) break;
    if (offset >= record->old_ids.count) continue;
    copies.push_back({record->first_new_id.replica, record->first_new_id.sequence + offset});
  }
  return copies;
}

bool Reinsertions::includes(const Dot& old_id) const { return !direct_copies_of(old_id).empty(); }

std::vector<Dot> Reinsertions::copies_of(const Dot& old_id) const {
  std::set<Dot> found;
  // Real records have no cycle, so no more copies than records.
  for (std::vector<Dot> open{old_id}; !open.empty() && found.size() < records_.size();) {
    const Dot id = open.back();
    open.pop_back();
    for (const Dot& copy : direct_copies_of(id)) {
      if (found.insert(copy).second) open.push_back(copy);
    }
  }
  return {found.begin(), found.end()};
}

}  // namespace rejoin
