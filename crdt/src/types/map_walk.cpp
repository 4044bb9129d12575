#include "rejoin/crdt/types/map_walk.h"

#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

std::optional<std::vector<std::string>> next_maps(const MapView& map,
                                                  const std::optional<std::string>& after,
                                                  std::size_t most) {
  std::vector<std::string> names;
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return names;
  const Store& store = *ViewAccess::store(map);
  NodeIndex child = store.tree.node(parent).first_child;
  if (after) {
    const NodeIndex last = store.tree.find_child(parent, Type::map, Value(*after));
    if (last == no_node) return std::nullopt;
    child = store.tree.node(last).next_sibling;
  }
  while (child != no_node && names.size() < most) {
    const Node& node = store.tree.node(child);
    if (node.type == Type::map && store.expiries.lists(child)) {
      names.emplace_back(node.key.as_string());
    }
    child = node.next_sibling;
  }
  return names;
}

}  // namespace rejoin
