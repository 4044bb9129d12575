#include "rejoin/crdt/types/map_walk.h"

#include <algorithm>

#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// children_from(), of one type or of all.
std::vector<Child> list_children(const MapView& map, std::string_view prefix, std::string_view from,
                                 std::size_t most, std::optional<Type> type) {
  std::vector<Child> out;
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node || most == 0) return out;
  const Store& store = *ViewAccess::store(map);
  from = std::max(from, prefix);

  // Once `out` is full it is a max-heap. Returns false for a child beyond those that are wanted.
  const auto offer = [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    const std::string_view name = node.key.as_string();
    const bool is_full = out.size() == most;
    if (name < from || !name.starts_with(prefix) ||
        (is_full &&
         std::pair(name, node.type) > std::pair(std::string_view(out[0].name), out[0].type))) {
      return false;
    }
    if ((type && node.type != *type) || !store.expiries.lists(child)) return true;
    if (is_full) {
      std::pop_heap(out.begin(), out.end());
      out.back() = {std::string(name), node.type};
      std::push_heap(out.begin(), out.end());
    } else {
      out.push_back({std::string(name), node.type});
      if (out.size() == most) std::make_heap(out.begin(), out.end());
    }
    return true;
  };
  store.tree.for_each_resident_child(parent, offer);
  if (store.pager) store.pager->visit_evicted(parent, from, offer);
  std::sort(out.begin(), out.end());
  return out;
}

}  // namespace

std::vector<Child> children_from(const MapView& map, std::string_view prefix, std::string_view from,
                                 std::size_t most) {
  return list_children(map, prefix, from, most, std::nullopt);
}

std::optional<std::vector<std::string>> next_maps(const MapView& map,
                                                  const std::optional<std::string>& after,
                                                  std::size_t most) {
  std::vector<std::string> names;
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return names;
  const Store& store = *ViewAccess::store(map);
  if (store.tree.node(parent).partial) {
    for (Child& one : list_children(map, "", after ? *after + '\0' : "", most, Type::map)) {
      names.push_back(std::move(one.name));
    }
    return names;
  }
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
