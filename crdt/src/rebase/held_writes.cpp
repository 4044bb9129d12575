#include "rejoin/crdt/held_writes.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "rebase/holding.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "types/expiry/copy.h"
#include "types/expiry/timetable.h"
#include "types/remove_cells.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

bool is_json_text(HeldWrite::Reason reason) { return reason >= HeldWrite::Reason::element_removed; }

// The register beside the mirror has only the depth of the path, so that erasing the mirror leaves
// no name behind.
struct StoredHeldWrite {
  HeldWrite write;
  NodeIndex mirror;
};

std::optional<StoredHeldWrite> find_held_write(const MapView& root, const std::string& id) {
  const Store& store = *ViewAccess::store(root);
  const Value about = root.map(held_map).reg(id).get().value_or(Value());
  Reader in(about.contents());
  HeldWrite write;
  write.id = id;
  write.reason = static_cast<HeldWrite::Reason>(
      in.varint_at_most(static_cast<std::uint64_t>(HeldWrite::Reason::element_removed)));
  const std::uint64_t depth = in.varint_at_most(limits::path_depth_max);
  write.held_at = WallTime(std::chrono::milliseconds(in.varint_at_most(Lifetime::time_max)));
  write.node = in.bytes(in.remaining());
  if (!in.at_end()) {
    write.reason = static_cast<HeldWrite::Reason>(
        in.varint_at_most(static_cast<std::uint64_t>(HeldWrite::Reason::lost_by_hubs)));
  }
  const NodeIndex mirror = store.tree.find(Path().map(held_map).map(id));
  if (!in.ok() || depth == 0 || mirror == no_node) return std::nullopt;

  for (NodeIndex at = mirror; write.path.depth() < depth;) {
    NodeIndex next = no_node;
    store.tree.for_each_child(at, [&](NodeIndex child) {
      if (store.tree.node(child).live > 0) next = child;
    });
    if (next == no_node || store.tree.node(at).type != Type::map) return std::nullopt;
    write.path = write.path.child(Type::map, store.tree.node(next).key);
    at = next;
  }
  return StoredHeldWrite{std::move(write), mirror};
}

std::vector<StoredHeldWrite> list_held_writes(const MapView& root) {
  std::vector<StoredHeldWrite> all;
  for (const Child& child : root.map(held_map).children()) {
    if (child.type != Type::reg) continue;
    if (auto found = find_held_write(root, child.name)) all.push_back(*std::move(found));
  }
  return all;
}

std::string held_value_id(const Path& path, const std::string& json) {
  return hash_bytes(json, hash_bytes(path.to_string()).low).to_string();
}

Error no_such_held_write(const std::string& id) {
  return make_error(ErrorCode::not_found, "no held write has this id", id);
}

Status remove_held_write(Transaction& transaction, const std::string& id) {
  MapRef held = transaction.root().map(held_map);
  if (Status removed = held.remove(id, Type::map); !removed) return removed;
  return held.remove(id, Type::reg);
}

}  // namespace

const char* to_string(HeldWrite::Reason reason) {
  constexpr const char* names[] = {"entry_expired", "counter_reset", "element_removed", "diverged",
                                   "lost_by_hubs"};
  return names[static_cast<std::size_t>(reason)];
}

Path enclosing_entry(const Path& path) {
  Path entry;
  for (const Step& step : path.steps()) {
    entry = entry.child(Type::map, step.key);
    if (step.type != Type::map) break;
  }
  return entry;
}

Result<NodeIndex> begin_held_write(Store& store, const Path& path, HeldWrite::Reason reason,
                                   const std::string& node, const std::string& id) {
  // The reasons of a repair are stored in a trailing field.
  const HeldWrite::Reason known = std::min(reason, HeldWrite::Reason::element_removed);
  std::string about;
  Writer out(about);
  out.varint(static_cast<std::uint64_t>(known));
  out.varint(path.depth());
  out.varint(store.writes.time().millis());
  out.bytes(node);
  if (reason != known) out.varint(static_cast<std::uint64_t>(reason));
  const NodeIndex cell =
      store.tree.find_or_create(Path().map(held_map).child(Type::reg, Value(id)));
  if (Status fits = store.writes.check_writable(cell); !fits) return fits.error();
  store.writes.put(cell, Value::bytes(about));

  NodeIndex parent = store.tree.find_or_create(Path().map(held_map).map(id));
  for (std::size_t i = 0; i + 1 < path.depth(); ++i) {
    parent = store.tree.find_or_create_child(parent, Type::map, path.steps()[i].key);
  }
  return parent;
}

Status hold_value(Transaction& transaction, const Path& path, HeldWrite::Reason reason,
                  const std::string& node, const std::string& json) {
  REJOIN_ASSERT(is_json_text(reason) && !path.is_root());
  Store& store = *ViewAccess::store(transaction.root());
  const std::string id = held_value_id(path, json);
  REJOIN_TRY_ASSIGN(const NodeIndex parent, begin_held_write(store, path, reason, node, id));
  const NodeIndex cell =
      store.tree.find_or_create_child(parent, Type::reg, path.steps().back().key);
  return RegisterRef(&store, store.tree.ref(cell)).set(Value(json));
}

bool is_value_held(const Document& document, const Path& path, const std::string& json) {
  return document.root().map(held_map).reg(held_value_id(path, json)).get().has_value();
}

bool was_value_held(const Store& store, const Path& path, const std::string& json) {
  return store.tree.find(Path().map(held_map).child(Type::reg, held_value_id(path, json))) !=
         no_node;
}

std::vector<HeldWrite> held_writes(const Document& document) {
  const Store& store = *ViewAccess::store(document.root());
  std::vector<HeldWrite> writes;
  for (auto& [write, mirror] : list_held_writes(document.root())) {
    const NodeIndex content = store.expiries.named(write.path, mirror).front();
    const Result<nlohmann::json> json = to_json(document, store.tree.path_of(content));
    write.json = json_text(json ? *json : nlohmann::json());
    if (is_json_text(write.reason) && json && json->is_string()) {
      const Result<nlohmann::json> parsed = parse_json(json->get_ref<const std::string&>());
      if (parsed) write.json = json_text(*parsed);
    }
    writes.push_back(std::move(write));
  }
  return writes;
}

std::map<std::string, std::uint64_t> count_held_writes(const Document& document, std::size_t most) {
  constexpr std::size_t node_name_bytes_max = 255;
  std::map<std::string, std::uint64_t> counts;
  // Each is a register and a map.
  for (const Child& child : children_from(document.root().map(held_map), "", "", 2 * most)) {
    if (child.type != Type::reg) continue;
    if (const auto found = find_held_write(document.root(), child.name))
      ++counts[found->write.node.substr(0, node_name_bytes_max)];
  }
  return counts;
}

Status reapply_held_write(Transaction& transaction, const std::string& id) {
  const std::optional<StoredHeldWrite> held = find_held_write(transaction.root(), id);
  if (!held) return no_such_held_write(id);
  const Path& path = held->write.path;
  if (is_json_text(held->write.reason)) {
    const std::string what = held->write.reason == HeldWrite::Reason::element_removed
                                 ? "a write inside a list or a tree"
                                 : "a value that a repair has replaced";
    return make_error(ErrorCode::invalid_argument,
                      what + " cannot be reapplied; write its value again, and then discard it",
                      path.to_string());
  }
  Store& store = *ViewAccess::store(transaction.root());
  const Value& name = path.steps().back().key;
  const NodeIndex from = store.tree.node(store.expiries.named(path, held->mirror).front()).parent;
  const MapRef to = transaction.root().at(path.parent());
  REJOIN_TRY(ViewAccess::begin_writing(to));
  const NodeIndex map = ViewAccess::held_node(to);
  REJOIN_TRY(make_way(store, store.tree.find_or_create_child(map, Type::map, name)));
  REJOIN_TRY(copy_value(store, {from, name}, {map, name}));
  return remove_held_write(transaction, id);
}

Status discard_held_write(Transaction& transaction, const std::string& id) {
  if (!find_held_write(transaction.root(), id)) return no_such_held_write(id);
  return remove_held_write(transaction, id);
}

Status erase_from_held_writes(Transaction& transaction, const Path& path) {
  Store& store = *ViewAccess::store(transaction.root());
  for (const auto& [write, mirror] : list_held_writes(transaction.root())) {
    for (const NodeIndex node : store.expiries.named(path, mirror)) {
      if (Status removed = remove_cells(store, node); !removed) return removed;
    }
    if (store.tree.node(mirror).live > 0) continue;
    if (Status removed = remove_held_write(transaction, write.id); !removed) return removed;
  }
  return {};
}

}  // namespace rejoin
