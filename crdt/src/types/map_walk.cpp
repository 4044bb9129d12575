#include "rejoin/crdt/types/map_walk.h"

#include <algorithm>
#include <utility>

#include "names/name.h"
#include "rejoin/crdt/reserved.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

struct ListedCell {
  Child child;
  bool is_float_counter = false;
  friend auto operator<=>(const ListedCell&, const ListedCell&) = default;
};

// The first `most` cells of one type or of all, and the other cells of the last one's name.
std::vector<ListedCell> list_cells(const MapView& map, std::string_view prefix,
                                   std::string_view from, std::size_t most,
                                   std::optional<Type> type) {
  std::vector<ListedCell> out;
  const NodeIndex parent = ViewAccess::node(map);
  if (parent == no_node || most == 0) return out;
  const Store& store = *ViewAccess::store(map);
  from = std::max(from, prefix);
  if (store.tree.node(parent).partial) store.exclude_readers();

  const auto append = [&](NodeIndex child) {
    const Node& node = store.tree.node(child);
    if ((type && node.type != *type) || !store.expiries.lists(child)) return;
    if (is_float_part(node.type, node.key)) return;
    const bool is_number = is_float_map(store, child);
    if (!type || !is_number) out.push_back({{std::string(node.key.as_string()), node.type}, is_number});
  };
  // Tombstones, expired children and other types take up room in a page.
  for (std::size_t count = most, seen = 0; out.size() < most; count *= 4) {
    const auto page = store.tree.child_order().page(parent, prefix, from, count);
    while (seen < page.size() && out.size() < most) append(page[seen++]);
    if (page.size() < count) break;
  }
  if (out.size() == most) {
    const Child last = out.back().child;
    for (const NodeIndex other : store.tree.find_resident_name(parent, Value(last.name))) {
      if (store.tree.node(other).type > last.type) append(other);
    }
  }
  if (!store.tree.node(parent).partial) return out;

  const auto resident = std::ssize(out);
  const auto name_of = [](const ListedCell& cell) -> std::string_view { return cell.child.name; };
  const auto is_end = [&](std::string_view name) {
    const auto count_less = [&](auto begin, auto end) {
      return std::ranges::lower_bound(begin, end, name, {}, name_of) - begin;
    };
    const auto middle = out.begin() + resident;
    const auto less = count_less(out.begin(), middle) + count_less(middle, out.end());
    return !name.starts_with(prefix) || std::cmp_greater_equal(less, most);
  };
  store.pager->visit_evicted(parent, from, is_end, append);
  std::ranges::inplace_merge(out, out.begin() + resident);
  if (out.size() > most) {
    out.erase(std::ranges::upper_bound(out, name_of(out[most - 1]), {}, name_of), out.end());
  }
  return out;
}

}  // namespace

std::vector<Child> children_from(const MapView& map, std::string_view prefix, std::string_view from,
                                 std::size_t most) {
  std::vector<Child> children;
  const NodeIndex parent = ViewAccess::node(map);
  for (std::string next(from); children.size() < most; next = children.back().name + '\0') {
    const std::size_t wanted = most - children.size();
    std::vector<ListedCell> cells = list_cells(map, prefix, next, wanted, std::nullopt);
    for (auto& [child, is_float_counter] : cells) {
      const bool is_by_name =
          ViewAccess::by_name(map) && !(parent == NodeTree::root && is_system_name(child.name));
      if (is_by_name && is_float_counter) child.type = Type::counter;
      if (is_by_name && !children.empty() && children.back().name == child.name) {
        const Name name(*ViewAccess::store(map), parent, Value(child.name));
        children.back().type = name.type().value_or(child.type);
      } else if (children.size() < most) {
        children.push_back(std::move(child));
      }
    }
    if (cells.size() < wanted) break;
  }
  return children;
}

std::vector<std::string> maps_after(const MapView& map, const std::optional<std::string>& after,
                                    std::size_t most) {
  std::vector<std::string> names;
  for (ListedCell& cell : list_cells(map, "", after ? *after + '\0' : "", most, Type::map)) {
    names.push_back(std::move(cell.child.name));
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
    if (node.type == Type::map && store.expiries.lists(child) && !is_float_map(store, child)) {
      names.emplace_back(node.key.as_string());
    }
    child = node.next_sibling;
  }
  return names;
}

}  // namespace rejoin
