#include "host/merges.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "rebase/holding.h"
#include "rebase/superseded.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

MergeNotes& notes_of(const View& view) { return ViewAccess::store(view)->cells.merges; }

// The outermost list element on a path.
Path element_around(const Path& path) {
  const auto list = std::ranges::find(path.steps(), Type::list, &Step::type);
  return Path({path.steps().begin(), list + 2});
}

}  // namespace

void note_merges(Document& document) {
  MergeNotes& notes = notes_of(document.root());
  if (!notes.is_enabled) notes.is_enabled = true;  // readers may share the document afterwards
}

std::size_t take_conflict_count(Document& document) {
  Store& store = *ViewAccess::store(document.root());
  const NodeTree& tree = store.tree;
  std::set<std::pair<NodeIndex, Value>> names;
  for (const NodeRef& ref : store.cells.merges.take_rivalries()) {
    NodeIndex cell = tree.resolve(ref);
    if (cell == no_node || is_system_name(tree.path_of(cell).steps().front().key.contents()))
      continue;
    // An assignment to a counter is stored below it.
    while (tree.parent_type(tree.node(cell)) == Type::counter ||
           is_float_part(tree.node(cell).type, tree.node(cell).key)) {
      cell = tree.node(cell).parent;
    }
    const Node& node = tree.node(cell);
    if (cell == NodeTree::root || tree.parent_type(node) != Type::map) continue;
    if (has_superseded(store, cell)) names.emplace(node.parent, node.key);
  }
  return names.size();
}

bool has_orphaned_writes(const Document& document) {
  return !notes_of(document.root()).orphans().empty();
}

std::size_t hold_orphaned_writes(Transaction& transaction, const std::string& node) {
  const MapView root = transaction.root();
  std::map<Path, nlohmann::json> by_element;
  for (const auto& [path, writes] : notes_of(root).orphans()) {
    nlohmann::json& values = by_element[element_around(path)][path.to_string()];
    for (const auto& [write, value] : writes) values.push_back(value_to_json(value));
  }
  std::size_t held = 0;
  for (const auto& [element, values] : by_element) {
    const Path entry = enclosing_entry(element);
    const std::string json = json_text(values);
    if (was_value_held(*ViewAccess::store(root), entry, json)) continue;
    const std::size_t before = transaction.savepoint();
    if (hold_value(transaction, entry, HeldWrite::Reason::element_removed, node, json)) {
      ++held;
    } else {
      transaction.rollback_to(before);  // it exceeds a limit
    }
  }
  return held;
}

void forget_orphaned_writes(Document& document) { notes_of(document.root()).forget_orphans(); }

}  // namespace rejoin
