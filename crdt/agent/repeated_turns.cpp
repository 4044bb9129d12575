// JSON shows each turn of a session once, even if a client has repeated it in another region
// (docs/concepts/agent-state.md).
#include <algorithm>
#include <string>
#include <unordered_set>

#include "json/hidden_elements.h"
#include "rejoin/crdt/agent/session.h"

namespace rejoin {

namespace {

// Whether the list is /sessions/<id>/turns and contains only values.
bool is_list_of_turns(const NodeTree& tree, NodeIndex list) {
  const auto is_map = [&](NodeIndex index) {
    return index != NodeTree::root && tree.node(index).type == Type::map;
  };
  const Node& node = tree.node(list);
  if (node.type != Type::list || node.first_child != no_node || !is_map(node.parent)) return false;
  const NodeIndex sessions = tree.node(node.parent).parent;
  return is_map(sessions) && tree.node(sessions).parent == NodeTree::root &&
         node.key == Value(agent::turns_list) &&
         tree.node(sessions).key == Value(agent::sessions_map);
}

}  // namespace

bool holds_records(const Store& store, NodeIndex list) {
  return is_list_of_turns(store.tree, list);
}

void hide_elements(const Store& store, NodeIndex list, std::vector<Value>& values,
                   std::size_t first) {
  if (!is_list_of_turns(store.tree, list)) return;
  std::unordered_set<std::string> ids;
  const auto is_repeated = [&](const Value& turn) {
    std::string id = agent::decode_turn(turn).id;
    return !id.empty() && !ids.insert(std::move(id)).second;
  };
  const auto begin = values.begin() + static_cast<std::ptrdiff_t>(first);
  values.erase(std::remove_if(begin, values.end(), is_repeated), values.end());
}

}  // namespace rejoin
