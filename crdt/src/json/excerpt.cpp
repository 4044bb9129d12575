#include "rejoin/crdt/excerpt.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "json/excerpting.h"
#include "json/hidden_elements.h"
#include "json/values.h"
#include "names/name.h"
#include "nodes/scores.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/json.h"
#include "types/assignments.h"
#include "types/sorted_set/rank_index.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// The map that holds the value of a list's element; no_node if that is the element's content.
NodeIndex content_map(const Store& store, NodeIndex list, ElementId id, const Value& content) {
  const ElementId element = store.tree.node(list).extra->list->element_at(id);
  const NodeIndex map = store.cells.find_element_map(list, element);
  if (map == no_node || store.tree.node(map).live == 0) return no_node;
  return content.is_null() || store.cells.register_of_element(map) != no_node ? map : no_node;
}

}  // namespace

// Copies cells, in any order that is the quickest: who makes JSON of them sorts.
class Excerpting {
 public:
  // `as_shown`: without the elements that hide_elements() removes.
  Excerpting(Store& store, bool as_shown) : store_(store), as_shown_(as_shown) {}
  Excerpt take() && { return std::move(out_); }

  void add(NodeIndex index, const Value& key) {
    if (store_.tree.node(index).type == Type::map) {
      if (const NodeIndex list = store_.cells.list_of_element(index); list != no_node) {
        index = list;
      } else if (const NodeIndex set = store_.cells.register_of_element(index); set != no_node) {
        index = set;
      }
    }
    if (is_contested(store_.tree, index)) {
      if (const Name name(store_, index); name.is_counter_cell(index)) {
        out_.cells_.push_back({key, Type::counter, 0, out_.values_.size(), 1});
        out_.values_.push_back(name.number_cells().total(store_).value());
        return;
      }
    }
    const Node& node = store_.tree.node(index);
    const std::size_t at = out_.cells_.size();
    out_.cells_.push_back({key, node.type, 0, out_.values_.size(), 0});
    add_values(index, node);
    out_.cells_[at].values = out_.values_.size() - out_.cells_[at].first;
    add_below(index, node);
    out_.cells_[at].below = static_cast<std::uint32_t>(out_.cells_.size() - at - 1);
  }

 private:
  void add_elements(NodeIndex index, const ListSequence& list) {
    std::vector<Value>& values = out_.values_;
    const std::size_t first = values.size();
    const Overruled overruled = find_overruled(store_, index);
    std::size_t position = 0;
    list.for_each_live(0, list.live_count(), [&](const ListSequence::Piece& piece) {
      if (!overruled) {
        values.insert(values.end(), piece.content.begin(), piece.content.end());
        return;
      }
      for (const Value& value : piece.content) {
        if (!overruled->contains(position++)) values.push_back(value);
      }
    });
    if (as_shown_) hide_elements(store_, index, values, first);
  }

  void add_values(NodeIndex index, const Node& node) {
    const NodeRef ref = store_.tree.ref(index);
    std::vector<Value>& values = out_.values_;
    switch (node.type) {
      case Type::map:
      case Type::tree:
        return;
      case Type::list:
      case Type::log:
        if (node.extra && node.extra->list) add_elements(index, *node.extra->list);
        return;
      case Type::set:
      case Type::remove_wins_set:
        return store_.tree.for_each_child(index, [&](NodeIndex child) {
          if (store_.tree.node(child).live > 0) values.push_back(store_.tree.node(child).key);
        });
      case Type::sorted_set:  // members and scores alternate
        return store_.tree.for_each_child(index, [&](NodeIndex child) {
          if (store_.tree.node(child).live == 0) return;
          values.push_back(store_.tree.node(child).key);
          values.emplace_back(score_of(store_.tree, store_.writers, child));
        });
      case Type::text:
        values.emplace_back(TextView(&store_, ref).to_string());
        return;
      case Type::multi_register:
        for (const Entry& entry : std::get<Entries>(node.cell)) values.push_back(entry.value);
        return;
      case Type::reg:
      case Type::max_register:
      case Type::min_register: {
        const Entries& entries = std::get<Entries>(node.cell);
        if (entries.size() == 1) {
          values.push_back(entries[0].value);
        } else {
          values.push_back(RegisterView(&store_, ref).get().value_or(Value()));
        }
        return;
      }
      case Type::counter:
        values.push_back(is_scored_member(store_.tree, index)
                             ? Value(score_of(store_.tree, store_.writers, index))
                             : Value(CounterView(&store_, ref).value()));
        return;
      case Type::bounded_counter:
        values.emplace_back(BoundedCounterView(&store_, ref).value());
        return;
      case Type::enable_flag:
      case Type::disable_flag:
        values.emplace_back(FlagView(&store_, ref).get());
        return;
      case Type::element:
        return values.push_back(node.key);
    }
  }

  void add_below(NodeIndex index, const Node& node) {
    if (node.type == Type::map) {
      store_.tree.for_each_child(index, [&](NodeIndex child) {
        if (stands_for_name(store_, child)) add(child, store_.tree.node(child).key);
      });
    } else if (node.type == Type::list && node.first_child != no_node && node.extra &&
               node.extra->list) {
      const ListSequence& list = *node.extra->list;
      const Overruled overruled = find_overruled(store_, index);
      std::size_t position = 0;
      list.for_each_live(0, list.live_count(), [&](const ListSequence::Piece& piece) {
        for (std::size_t i = 0; i < piece.content.size(); ++i, ++position) {
          if (overruled && overruled->contains(position)) continue;
          const NodeIndex map = content_map(store_, index, piece.id.plus(i), piece.content[i]);
          const std::size_t at = overruled ? overruled->index_of(position) : position;
          if (map != no_node) add(map, Value(static_cast<std::int64_t>(at)));
        }
      });
    } else if (node.type == Type::tree) {
      const TreeView tree(&store_, store_.tree.ref(index));
      for (const TreeItem& item : tree.items()) {
        const std::size_t cell = out_.cells_.size();
        out_.cells_.push_back({Value(item.name), Type::element, 0, out_.values_.size(), 1});
        out_.values_.emplace_back(item.parent);
        const NodeIndex properties = ViewAccess::node(tree.properties(item.name));
        if (properties != no_node) add(properties, Value());
        out_.cells_[cell].below = static_cast<std::uint32_t>(out_.cells_.size() - cell - 1);
      }
    }
  }

  Store& store_;
  const bool as_shown_;
  Excerpt out_;
};

Result<Excerpt> Excerpt::of(const Document& document, const Path& path) {
  Store& store = *ViewAccess::store(document.root());
  store.writes.settle();
  const NodeIndex index = path.is_root() ? NodeTree::root : find_value(store, path);
  if (index == no_node) {
    return make_error(ErrorCode::not_found, "no value at this path", path.to_string());
  }
  Excerpting excerpting(store, true);
  excerpting.add(index, Value());
  return std::move(excerpting).take();
}

Excerpt Excerpt::of_view(const View& view) {
  const NodeIndex index = ViewAccess::node(view);
  REJOIN_REQUIRE(index != no_node, "a view of nothing was copied; check exists() first");
  Excerpting excerpting(*ViewAccess::store(view), true);
  excerpting.add(index, Value());
  return std::move(excerpting).take();
}

std::size_t Excerpt::bytes() const {
  std::size_t sum = 0;
  for (const Cell& cell : cells_) sum += sizeof cell + cell.key.contents().size();
  for (const Value& value : values_) sum += sizeof value + value.contents().size();
  return sum;
}

Excerpt excerpt_of(Store& store, NodeIndex index) {
  Excerpting excerpting(store, false);
  excerpting.add(index, Value());
  return std::move(excerpting).take();
}

nlohmann::json element_json(Store& store, NodeIndex list, std::size_t position) {
  Value content;
  NodeIndex map = no_node;
  store.tree.node(list).extra->list->for_each_live(position, 1, [&](const auto& piece) {
    content = piece.content[0];
    map = content_map(store, list, piece.id, content);
  });
  return map == no_node ? value_to_json(content) : excerpt_of(store, map).to_json();
}

// ---- As JSON ----

nlohmann::json Excerpt::to_json() const { return json_of(0); }

nlohmann::json Excerpt::json_of(std::size_t at) const {
  using nlohmann::json;
  const Cell& cell = cells_[at];
  const std::size_t end = at + 1 + cell.below;
  const auto for_each_below = [&](auto visit) {
    for (std::size_t c = at + 1; c < end; c += 1 + cells_[c].below) visit(c);
  };
  const auto array = [](auto first, auto last) {
    json::array_t elements;
    elements.reserve(static_cast<std::size_t>(last - first));
    for (; first != last; ++first) elements.push_back(value_to_json(*first));
    return elements;
  };
  const auto first = values_.begin() + static_cast<std::ptrdiff_t>(cell.first);
  const auto last = first + static_cast<std::ptrdiff_t>(cell.values);
  switch (cell.type) {
    case Type::map: {
      std::vector<std::size_t> children;
      for_each_below([&](std::size_t c) { children.push_back(c); });
      std::ranges::sort(children, {}, [&](std::size_t c) -> const Value& { return cells_[c].key; });
      json::object_t object;
      for (const std::size_t c : children) {
        object.emplace_hint(object.end(), std::string(cells_[c].key.as_string()), json_of(c));
      }
      return json(std::move(object));
    }
    case Type::list: {
      json::array_t elements = array(first, last);
      for_each_below([&](std::size_t c) {
        elements[static_cast<std::size_t>(cells_[c].key.as_integer())] = json_of(c);
      });
      return json(std::move(elements));
    }
    case Type::log:
      return json(array(first, last));
    case Type::set:
    case Type::remove_wins_set:
    case Type::multi_register: {
      std::vector<Value> sorted(first, last);
      std::sort(sorted.begin(), sorted.end());
      return json(array(sorted.begin(), sorted.end()));
    }
    case Type::sorted_set: {
      std::vector<ScoredMember> members;
      for (auto one = first; one != last; one += 2) members.push_back({one[0], one[1].as_real()});
      std::sort(members.begin(), members.end(), is_ranked_before);
      return sorted_set_to_json(members);
    }
    case Type::tree: {
      // A node after the other, parents first: as deep as a tree may be, JSON need not nest.
      json::array_t nodes;
      for_each_below([&](std::size_t c) {
        json& node = nodes.emplace_back(json{{"name", cells_[c].key.as_string()}});
        if (const Value& parent = values_[cells_[c].first]; !parent.as_string().empty()) {
          node["parent"] = parent.as_string();
        }
        if (cells_[c].below == 0) return;
        json properties = json_of(c + 1);
        if (!properties.empty()) node["properties"] = std::move(properties);
      });
      return json{{tree_member, std::move(nodes)}};
    }
    default:
      return value_to_json(*first);
  }
}

Result<nlohmann::json> to_json(const Document& document, const Path& path) {
  const Result<Excerpt> excerpt = Excerpt::of(document, path);
  if (!excerpt.ok()) return excerpt.error();
  return excerpt->to_json();
}

}  // namespace rejoin
