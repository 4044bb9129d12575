#include "rejoin/crdt/types/map_walk.h"

#include <algorithm>
#include <utility>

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
  if (store.tree.node(parent).partial) store.exclude_readers();

  const auto append = [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    if ((!type || node.type == *type) && store.expiries.lists(child)) {
      out.push_back({std::string(node.key.as_string()), node.type});
    }
  };
  // Tombstones, expired children and other types take up room in a page.
  for (std::size_t count = most, seen = 0; out.size() < most; count *= 4) {
    const auto page = store.tree.child_order().page(parent, prefix, from, count);
    while (seen < page.size() && out.size() < most) append(page[seen++]);
    if (page.size() < count) break;
  }
  if (!store.tree.node(parent).partial) return out;

  const auto resident = std::ssize(out);
  const auto is_end = [&](std::string_view name) {
    const auto count_less = [&](auto begin, auto end) {
      return std::ranges::lower_bound(begin, end, name, {}, &Child::name) - begin;
    };
    const auto middle = out.begin() + resident;
    const auto less = count_less(out.begin(), middle) + count_less(middle, out.end());
    return !name.starts_with(prefix) || std::cmp_greater_equal(less, most);
  };
  store.pager->visit_evicted(parent, from, is_end, append);
  std::ranges::inplace_merge(out, out.begin() + resident);
  if (out.size() > most) out.resize(most);
  return out;
}

}  // namespace

std::vector<Child> children_from(const MapView& map, std::string_view prefix, std::string_view from,
                                 std::size_t most) {
  return list_children(map, prefix, from, most, std::nullopt);
}

std::vector<std::string> maps_after(const MapView& map, const std::optional<std::string>& after,
                                    std::size_t most) {
  std::vector<std::string> names;
  for (Child& child : list_children(map, "", after ? *after + '\0' : "", most, Type::map)) {
    names.push_back(std::move(child.name));
  }
  return names;
}

std::optional<std::vector<std::string>> next_maps(const MapView& map,
                                                  const std::optional<std::string>& after,
                                                  std::size_t most) {
  std::vector<std::string> names;
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node) return names;
  const Store& store = *ViewAccess::store(map);
  if (store.tree.node(parent).partial) return maps_after(map, after, most);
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
