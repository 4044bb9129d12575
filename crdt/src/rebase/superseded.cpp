#include "rejoin/crdt/superseded.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cells/latest.h"
#include "host/paging.h"
#include "host/superseded_scan.h"
#include "json/excerpting.h"
#include "rebase/superseded.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "types/assignments.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

class SupersededFinder : StoreWorker {
 public:
  SupersededFinder(Store& store, std::size_t most) : StoreWorker(store), most_(most) {}
  std::vector<Superseded> take() && {
    found_.resize(std::min(found_.size(), most_));
    return std::move(found_);
  }

  void look_at(const Name& name) {
    if (name.is_counter()) {
      add_assignments(counter_path(name.cell()), name.number_cells().assignments(store_));
    } else if (name.type()) {
      look_at(name.cell());
    }
    for (const NodeIndex loser : name.losers()) {
      const bool is_register = tree_.node(loser).type == Type::reg;
      add(tree_.path_of(loser), excerpt_of(store_, loser).to_json(),
          is_register ? latest(store_.writers, std::get<Entries>(tree_.node(loser).cell))
                      : nullptr);
    }
    if (name.has_losing_counter()) {
      const NumberCells& cells = name.number_cells();
      add(counter_path(std::min(cells.integers, cells.fractions)),
          value_to_json(cells.total(store_).value()), nullptr);
    }
  }

  void look_at(NodeIndex cell) {
    const Node& node = tree_.node(cell);
    if (node.type == Type::reg && std::get<Entries>(node.cell).size() > 1) {
      const auto& entries = std::get<Entries>(node.cell);
      std::vector<Entry> assignments(entries.begin(), entries.end());
      std::ranges::sort(assignments, [&](const Entry& a, const Entry& b) {
        return is_earlier(store_.writers, a, b);
      });
      add_assignments(tree_.path_of(cell), assignments);
    }
    const Overruled overruled = find_overruled(store_, cell);
    if (!overruled || overruled->arrays.empty()) return;
    const nlohmann::json shown = excerpt_of(store_, cell).to_json();
    for (const OverruledElements::Array& array : overruled->arrays) {
      nlohmann::json elements = nlohmann::json::array();
      for (const std::size_t position : array.positions) {
        elements.push_back(element_json(store_, cell, position));
      }
      if (elements == shown) continue;
      found_.push_back({tree_.path_of(cell), json_text(elements), array.first, array.time});
    }
  }

  void look_below(NodeIndex cell) {
    const Type type = tree_.node(cell).type;
    if (type != Type::map && type != Type::list && type != Type::tree) return;
    std::vector<NodeIndex> children;
    tree_.for_each_child(cell, [&](NodeIndex child) { children.push_back(child); });
    std::erase_if(children, [&](NodeIndex child) {
      return !stands_for_name(store_, child) ||
             (cell == NodeTree::root && is_system_name(tree_.node(child).key.contents()));
    });
    std::ranges::sort(children, {}, [&](NodeIndex child) { return tree_.node(child).key; });
    for (const NodeIndex child : children) {
      if (found_.size() >= most_) return;
      type == Type::map ? look_at(Name(store_, child)) : look_at(child);
      look_below(child);
    }
  }

 private:
  Path counter_path(NodeIndex cell) const {
    return tree_.path_of(tree_.node(cell).parent).child(Type::counter, tree_.node(cell).key);
  }

  // The last one has won.
  void add_assignments(const Path& path, const std::vector<Entry>& assignments) {
    const auto number = [&](const Entry& entry) {
      const auto decimal = path.type() == Type::counter ? Number::of(entry.value) : std::nullopt;
      return decimal ? Value(decimal->exact.to_string()) : entry.value;
    };
    for (const Entry& entry : assignments) {
      if (number(entry) != number(assignments.back()))
        add(path, value_to_json(entry.value), &entry);
    }
  }

  void add(Path path, const nlohmann::json& value, const Entry* write) {
    found_.push_back({std::move(path), json_text(value)});
    if (write == nullptr) return;
    found_.back().write = writers_.to_dot(write->dot());
    found_.back().time = write->time;
  }

  const std::size_t most_;
  std::vector<Superseded> found_;
};

// It keeps only paths, because an eviction frees nodes.
void scan_map(Document& document, const Path& map, SupersededFinder& finder) {
  constexpr std::size_t page_children = 256;
  constexpr std::size_t resident_bytes_max = 4U << 20;
  const Store& store = *ViewAccess::store(document.root());
  for (std::string from;;) {
    const std::vector<Child> page = children_from(document.root().at(map), "", from, page_children);
    for (const Child& child : page) {
      if (map.is_root() && is_system_name(child.name)) continue;
      if (is_paged(document) && resident_bytes(document) > resident_bytes_max)
        evict(document, SIZE_MAX);
      const Name name(store, map.map(child.name));
      finder.look_at(name);
      if (child.type == Type::map) {
        scan_map(document, map.map(child.name), finder);
      } else if (name.type()) {
        finder.look_below(name.cell());
      }
    }
    if (page.size() < page_children) return;
    from = page.back().name + '\0';
  }
}

}  // namespace

std::vector<Superseded> scan_superseded_values(Document& document) {
  SupersededFinder finder(*ViewAccess::store(document.root()), SIZE_MAX);
  scan_map(document, {}, finder);
  return std::move(finder).take();
}

bool has_superseded(Store& store, NodeIndex cell) {
  const Name name(store, cell);
  if (!name.losers().empty() || name.has_losing_counter()) return true;
  SupersededFinder finder(store, 1);
  finder.look_at(name);
  return !std::move(finder).take().empty();
}

std::vector<Superseded> superseded_values(const Document& document, const Path& path,
                                          std::size_t most) {
  Store& store = *ViewAccess::store(document.root());
  store.writes.settle();
  SupersededFinder finder(store, most);
  NodeIndex cell = no_node;
  if (is_name(path)) {
    const Name name(store, path);
    finder.look_at(name);
    cell = name.cell();
  } else {
    cell = store.tree.find(path);
  }
  if (cell != no_node) finder.look_below(cell);
  return std::move(finder).take();
}

}  // namespace rejoin
