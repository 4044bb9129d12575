#include "rejoin/crdt/types/tree.h"

#include <map>
#include <utility>

#include "rejoin/crdt/types/map.h"
#include "store/store.h"
#include "types/check.h"
#include "types/tree/tree_cells.h"
#include "types/tree/tree_index.h"
#include "types/view_access.h"

namespace rejoin {

TreeShape shape_of(const Store* store, NodeIndex tree) {
  std::vector<PlacedNode> nodes;
  if (tree == no_node) return TreeShape(std::move(nodes));
  for_each_node(*store, tree, [&](NodeIndex c) {
    const Node& child = store->tree.node(c);
    PlacedNode node;
    node.name = child.key.as_string();
    if (child.type == Type::element) {
      const Entry& entry = *place_entry(*store, c);
      const TreePlace place = place_of(&entry);
      node.parent = place.parent;
      node.previous = place.previous;
      node.position = place.position;
      node.time = entry.time;
      node.dot = store->writers.to_dot(entry.dot());
    } else {
      node.position = tree_position_without_place(node.name);
    }
    nodes.push_back(std::move(node));
  });
  return TreeShape(std::move(nodes));
}

namespace {

std::string name_or_top(const TreeShape& shape, std::size_t i) {
  return i == TreeShape::top ? std::string() : std::string(shape.node(i).name);
}

// Each node's parent.
std::map<std::string, std::string> parents_of(const TreeShape& shape) {
  std::map<std::string, std::string> out;
  for (std::size_t i = 0; i < shape.size(); ++i) {
    out.emplace(shape.node(i).name, name_or_top(shape, shape.parent(i)));
  }
  return out;
}

// What a place needs to know of the tree.
struct Neighbours {
  std::optional<std::string> left;  // positions of the siblings beside it
  std::optional<std::string> right;
  std::optional<std::string> parent_now;  // where the node is there already; empty: the top
};

// As create() has it do. (In stores from before that, nodes without properties do not.)
bool says_that_it_exists(const Store& store, NodeIndex tree, std::string_view name) {
  const NodeIndex properties = store.tree.find_child(tree, Type::map, Value(name));
  return properties != no_node && !std::get<Entries>(store.tree.node(properties).cell).empty();
}

Error no_such_node(const Store& store, NodeIndex tree, std::string_view name) {
  return make_error(ErrorCode::not_found,
                    "the tree has no node \"" + std::string(name) + "\"; create it first",
                    store.tree.path_of(tree).to_string());
}

Error below_itself(const Store& store, NodeIndex tree, std::string_view name,
                   std::string_view parent) {
  return make_error(ErrorCode::invalid_argument,
                    "\"" + std::string(name) + "\" cannot be moved below \"" + std::string(parent) +
                        "\", which is the node itself or one of its descendants",
                    store.tree.path_of(tree).to_string());
}

Result<Neighbours> neighbours(const Store& store, NodeIndex tree, const TreeIndex& index,
                              std::string_view name, std::string_view parent,
                              std::optional<std::size_t> at) {
  Neighbours found;
  const auto self = index.find(name);
  if (!parent.empty() && !index.find(parent)) return no_such_node(store, tree, parent);
  if (self && !parent.empty() && index.is_within(parent, name)) {
    return below_itself(store, tree, name, parent);
  }
  if (self) found.parent_now = std::string(self->parent);
  std::size_t siblings = index.child_count(parent);
  std::size_t own = siblings;  // which of them is the node itself
  if (self && self->parent == parent) {
    own = index.order(name);
    --siblings;
  }
  const std::size_t to = at.value_or(siblings);
  if (to > siblings) {
    return index_beyond(to, std::to_string(siblings) + " siblings", store, tree);
  }
  const auto position = [&](std::size_t i) {
    return std::string(index.find(index.child(parent, i < own ? i : i + 1))->position);
  };
  if (to > 0) found.left = position(to - 1);
  if (to < siblings) found.right = position(to);
  return found;
}

Result<Neighbours> neighbours(const Store& store, NodeIndex tree, const TreeShape& shape,
                              std::string_view name, std::string_view parent,
                              std::optional<std::size_t> at) {
  Neighbours found;
  const std::optional<std::size_t> self = shape.find(name);
  std::size_t above = TreeShape::top;
  if (!parent.empty()) {
    const std::optional<std::size_t> there = shape.find(parent);
    if (!there) return no_such_node(store, tree, parent);
    above = *there;
    if (self && shape.is_within(above, *self)) return below_itself(store, tree, name, parent);
  }
  if (self) found.parent_now = name_or_top(shape, shape.parent(*self));
  std::vector<std::size_t> siblings = shape.children(above);
  if (self) std::erase(siblings, *self);
  const std::size_t to = at.value_or(siblings.size());
  if (to > siblings.size()) {
    return index_beyond(to, std::to_string(siblings.size()) + " siblings", store, tree);
  }
  if (to > 0) found.left = shape.node(siblings[to - 1]).position;
  if (to < siblings.size()) found.right = shape.node(siblings[to]).position;
  return found;
}

}  // namespace

// ---- Reading ----

std::vector<TreeItem> TreeView::items() const {
  const TreeShape shape = shape_of(store_, index());
  std::vector<TreeItem> out;
  out.reserve(shape.size());
  struct Level {
    std::vector<std::size_t> nodes;
    std::size_t next = 0;
  };
  std::vector<Level> levels{{shape.children(TreeShape::top)}};
  while (!levels.empty()) {
    Level& level = levels.back();
    if (level.next == level.nodes.size()) {
      levels.pop_back();
      continue;
    }
    const std::size_t i = level.nodes[level.next++];
    out.push_back(
        {std::string(shape.node(i).name), name_or_top(shape, shape.parent(i)), levels.size() - 1});
    levels.push_back({shape.children(i)});
  }
  return out;
}

std::vector<std::string> TreeView::children(std::string_view name) const {
  const NodeIndex tree = index();
  if (tree == no_node) return {};
  if (const TreeIndex* known = TreeIndex::current(*store_, tree)) return known->children(name);
  const TreeShape shape = shape_of(store_, tree);
  std::vector<std::string> out;
  std::size_t parent = TreeShape::top;
  if (!name.empty()) {
    const std::optional<std::size_t> found = shape.find(name);
    if (!found) return out;
    parent = *found;
  }
  for (const std::size_t i : shape.children(parent)) out.emplace_back(shape.node(i).name);
  return out;
}

std::optional<std::string> TreeView::parent(std::string_view name) const {
  const NodeIndex tree = index();
  if (tree == no_node) return std::nullopt;
  if (const TreeIndex* known = TreeIndex::current(*store_, tree)) {
    const auto place = known->find(name);
    return place ? std::optional(std::string(place->parent)) : std::nullopt;
  }
  const TreeShape shape = shape_of(store_, tree);
  const std::optional<std::size_t> i = shape.find(name);
  if (!i) return std::nullopt;
  return name_or_top(shape, shape.parent(*i));
}

bool TreeView::contains(std::string_view name) const {
  const NodeIndex tree = index();
  if (tree == no_node) return false;
  return placed_child(*store_, tree, Value(name)) != no_node ||
         live_child(*store_, tree, Type::map, Value(name)) != no_node;
}

std::size_t TreeView::size() const {
  const NodeIndex tree = index();
  if (tree == no_node) return 0;
  if (const TreeIndex* known = TreeIndex::current(*store_, tree)) return known->size();
  std::size_t count = 0;
  for_each_node(*store_, tree, [&](NodeIndex) { ++count; });
  return count;
}

MapView TreeView::properties(std::string_view name) const {
  const NodeIndex tree = index();
  if (tree == no_node) return {};
  return {store_, store_->tree.ref(store_->tree.find_child(tree, Type::map, Value(name))),
          inherit(Type::map)};
}

// ---- Writing ----

MapRef TreeRef::properties(std::string_view name) {
  require_transaction();
  REJOIN_REQUIRE(!name.empty(), "TreeRef::properties() requires the name of a node");
  const NodeIndex tree = ViewAccess::held_node(*this);
  REJOIN_REQUIRE(tree != no_node, stale_reference);
  return {store_,
          store_->tree.ref(store_->tree.find_or_create_child(tree, Type::map, Value(name))),
          inherit(Type::map)};
}

Status TreeRef::create(std::string_view name, std::string_view parent,
                       std::optional<std::size_t> at) {
  if (contains(name)) {
    return make_error(ErrorCode::invalid_argument,
                      "the tree already has a node \"" + std::string(name) +
                          "\"; move it, or choose another name",
                      path().to_string());
  }
  if (Status status = place(name, parent, at); !status.ok()) return status;
  store_->writes.put(store_->tree.find_or_create_child(index(), Type::map, Value(name)), Value());
  (void)TreeIndex::of(*store_, index());  // for those who read
  return {};
}

Status TreeRef::move(std::string_view name, std::string_view parent,
                     std::optional<std::size_t> at) {
  Result<std::uint32_t> tree = writable();
  if (!tree.ok()) return tree.error();
  if (!contains(name)) return no_such_node(*store_, *tree, name);
  return place(name, parent, at);
}

Status TreeRef::place(std::string_view name, std::string_view parent,
                      std::optional<std::size_t> at) {
  Result<std::uint32_t> tree = writable();
  if (!tree.ok()) return tree.error();
  if (name.empty()) {
    return make_error(ErrorCode::invalid_argument, "a tree node requires a name",
                      store_->tree.path_of(*tree).to_string());
  }
  const NodeIndex cell = store_->tree.find_or_create_child(*tree, Type::element, Value(name));
  Status fits = store_->writes.check_writable(cell);
  if (!fits.ok()) return fits;

  const TreeIndex* known = TreeIndex::of(*store_, *tree);
  std::optional<TreeShape> shape;  // where that does not do
  if (known == nullptr) shape = shape_of(store_, *tree);
  const auto found = known != nullptr ? neighbours(*store_, *tree, *known, name, parent, at)
                                      : neighbours(*store_, *tree, *shape, name, parent, at);
  if (!found.ok()) return found.error();
  TreePlace next;
  next.parent = parent;
  if (found->parent_now) {
    const bool stays = *found->parent_now == parent;
    next.previous = stays ? place_of(place_entry(*store_, cell)).previous : *found->parent_now;
  }
  // Unique as the dot is, as far as 32 bits go.
  const Dot dot = store_->writes.next_dot();
  const StateHash salt = hash_bytes(dot.replica.to_string(), dot.sequence);
  std::string position =
      tree_position_between(found->left, found->right, static_cast<std::uint32_t>(salt.low));
  if (says_that_it_exists(*store_, *tree, name)) {
    position = position_of_existing(std::move(position));
  }
  if (position.size() > tree_position_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "too many nodes were inserted between the same two siblings of \"" +
                          std::string(name) + "\"; place it at the end instead",
                      store_->tree.path_of(*tree).to_string());
  }
  next.position = position;
  std::map<std::string, std::string> others;
  if (shape && shape->has_displaced()) others = parents_of(*shape);
  store_->writes.put(cell, Value::bytes(encode_tree_place(next)));
  keep_others(*tree, others, name);
  (void)TreeIndex::of(*store_, *tree);  // for those who read
  return {};
}

// Writes the places of nodes that have another parent now than in `parents`.
void TreeRef::keep_others(std::uint32_t tree, const std::map<std::string, std::string>& parents,
                          std::string_view except) {
  // What is written in one round may move others of those that stand elsewhere than they say.
  for (bool more = !parents.empty(); more;) {
    more = false;
    const TreeShape shape = shape_of(store_, tree);
    std::vector<std::pair<NodeIndex, std::string>> places;
    for (std::size_t i = 0; i < shape.size(); ++i) {
      const PlacedNode& node = shape.node(i);
      const auto before = parents.find(std::string(node.name));
      if (before == parents.end() || node.name == except ||
          name_or_top(shape, shape.parent(i)) == before->second) {
        continue;
      }
      std::string position = node.position;
      if (says_that_it_exists(*store_, tree, node.name)) {
        position = position_of_existing(std::move(position));
      }
      places.emplace_back(store_->tree.find_child(tree, Type::element, Value(node.name)),
                          encode_tree_place({before->second, node.previous, std::move(position)}));
    }
    for (const auto& [cell, place] : places) {
      store_->writes.put(cell, Value::bytes(place));
      more = true;
    }
  }
}

Status TreeRef::remove(std::string_view name) {
  Result<std::uint32_t> tree = writable();
  if (!tree.ok()) return tree.error();
  std::vector<std::string> gone;
  std::map<std::string, std::string> others;
  std::vector<std::string> stack{std::string(name)};
  const auto take_all = [&](auto children) {
    while (!stack.empty()) {
      gone.push_back(std::move(stack.back()));
      stack.pop_back();
      for (std::string& child : children(gone.back())) stack.push_back(std::move(child));
    }
  };
  if (const TreeIndex* known = TreeIndex::of(*store_, *tree)) {
    if (!known->find(name)) return no_such_node(*store_, *tree, name);
    take_all([&](const std::string& node) { return known->children(node); });
  } else {
    const TreeShape shape = shape_of(store_, *tree);
    if (!shape.find(name)) return no_such_node(*store_, *tree, name);
    if (shape.has_displaced()) others = parents_of(shape);
    take_all([&](const std::string& node) {
      std::vector<std::string> names;
      for (const std::size_t i : shape.children(*shape.find(node))) {
        names.emplace_back(shape.node(i).name);
      }
      return names;
    });
  }
  for (const std::string& node : gone) {
    const NodeIndex cell = live_child(*store_, *tree, Type::element, Value(node));
    if (cell != no_node) store_->writes.remove_entries(cell);
    const NodeIndex properties = live_child(*store_, *tree, Type::map, Value(node));
    if (properties != no_node) store_->writes.remove_subtree(properties, false);
  }
  keep_others(*tree, others, {});
  (void)TreeIndex::of(*store_, *tree);  // for those who read
  return {};
}

}  // namespace rejoin
