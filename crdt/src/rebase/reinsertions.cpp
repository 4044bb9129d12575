#include "rebase/reinsertions.h"

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin {
namespace {

constexpr char reinsertions_map[] = "reinserted";

std::optional<DotRange> decode_old_ids(const Value& name, const Entry& entry) {
  const Result<Dot> first = Dot::parse(name.contents());
  Reader in(entry.value.contents());
  const std::uint64_t count = in.varint();
  const Result<Dot> first_new = Dot::parse(in.bytes(in.remaining()));
  if (!first || !first_new || !in.ok() || count == 0) return std::nullopt;
  return DotRange{*first, count};
}

}  // namespace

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
    const std::optional<DotRange> ids = decode_old_ids(name, entry);
    if (ids && (!longest || ids->count > longest->count)) longest = ids;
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

}  // namespace rejoin
