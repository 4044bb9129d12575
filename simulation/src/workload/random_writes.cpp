#include "workload/random_writes.h"

#include <algorithm>
#include <utility>

#include "check/former_rights.h"

namespace rejoin::simulation {

namespace {

MapRef container_ref(Transaction& transaction, const Container& container) {
  MapRef map = transaction.root();
  for (const auto& step : container.steps) map = map.map(step);
  return map;
}

// The names that nodes of trees have: few, so that they meet.
constexpr const char* tree_names[] = {"n0", "n1", "n2", "n3", "n4", "n5"};

}  // namespace

Value RandomWrites::some_value() {
  Random& random = cluster_->random();
  switch (random.below(8)) {
    case 0:
      return Value(nullptr);
    case 1:
      return Value(random.coin());
    case 2:
      return Value(0.25 * static_cast<double>(random.between_signed(-40, 40)));
    case 3:
    case 4: {
      std::string text = "v" + std::to_string(next_number_++);
      text.resize(std::max<std::size_t>(text.size(), random.between(1, value_bytes_max_ + 1)), '.');
      return random.coin() ? Value(text) : Value::bytes(text);
    }
    default:
      return Value(next_number_++);
  }
}

// For what is compared as numbers: no two kinds are ever numerically equal.
Value RandomWrites::some_number() {
  Random& random = cluster_->random();
  const std::int64_t whole = random.between_signed(-50, 50);
  if (random.coin()) return Value(whole);
  return Value(0.5 + static_cast<double>(whole));
}

Status RandomWrites::write_one(const Where& where, Transaction& transaction, std::vector<Op>& ops) {
  Random& random = cluster_->random();
  if (random.chance(options_.removal)) return remove_something(transaction, ops);
  if (random.chance(percent(10))) return write_pair(transaction, ops);
  if (random.chance(percent(20))) {
    const LeafIndex target = keys_->shared(random.below(KeySpace::shared_leaves));
    const ContainerIndex shared = keys_->leaves()[target].container;
    return write_leaf(where, container_ref(transaction, keys_->containers()[shared]), target, ops);
  }
  if (random.chance(percent(2))) {
    const auto target = static_cast<ContainerIndex>(random.below(keys_->free_containers()));
    ops.push_back(Op{Op::Kind::create, target, 0, {}, {}, 0, 0});
    return container_ref(transaction, keys_->containers()[target]).create();
  }
  const auto target = static_cast<LeafIndex>(random.below(keys_->free_leaves()));
  const Leaf& leaf = keys_->leaves()[target];
  const MapRef map = container_ref(transaction, keys_->containers()[leaf.container]);
  if (leaf.type != Type::map) return write_leaf(where, map, target, ops);
  return options_.writes_type(Type::map) ? write_mixed(transaction, map, target, ops) : Status();
}

Status RandomWrites::remove_something(Transaction& transaction, std::vector<Op>& ops) {
  Random& random = cluster_->random();
  // Removing what does not exist is nothing: it does not even take away what keeps an element of a
  // remove-wins set out.
  const auto remove = [&](MapRef parent, const std::string& name, Op::Kind kind,
                          std::uint32_t target) {
    if (parent.type_of(name)) ops.push_back(Op{kind, target, 0, {}, {}, 0, 0});
    return parent.remove(name);
  };
  if (random.chance(percent(40))) {
    const auto target = static_cast<LeafIndex>(random.below(keys_->free_leaves()));
    const Leaf& leaf = keys_->leaves()[target];
    return remove(container_ref(transaction, keys_->containers()[leaf.container]), leaf.name,
                  Op::Kind::remove_leaf, target);
  }
  const auto target = static_cast<ContainerIndex>(random.below(keys_->removable_containers()));
  const Container& container = keys_->containers()[target];
  MapRef parent = transaction.root();
  if (container.parent >= 0) {
    parent =
        container_ref(transaction, keys_->containers()[static_cast<std::size_t>(container.parent)]);
  }
  return remove(parent, container.name, Op::Kind::remove_container, target);
}

Status RandomWrites::write_pair(Transaction& transaction, std::vector<Op>& ops) {
  if (!options_.writes_type(Type::reg)) return {};
  const LeafIndex first = keys_->pair_first(cluster_->random().below(KeySpace::pairs));
  MapRef map = container_ref(transaction, keys_->containers()[keys_->pairs_container()]);
  const Value value(next_number_++);
  for (LeafIndex leaf = first; leaf < first + 2; ++leaf) {
    ops.push_back(Op{Op::Kind::write, leaf, 0, value, {}, 0, 0});
    auto status = map.reg(keys_->leaves()[leaf].name).set(value);
    if (!status.ok()) return status;
  }
  return {};
}

Status RandomWrites::write_leaf(const Where& where, MapRef map, LeafIndex index,
                                std::vector<Op>& ops) {
  Random& random = cluster_->random();
  const Leaf& leaf = keys_->leaves()[index];
  if (!options_.writes_type(leaf.type)) return {};
  const auto did = [&](Op::Kind kind, std::int64_t amount = 0, Value value = {}) {
    ops.push_back(Op{kind, index, amount, std::move(value), {}, 0, 0});
  };
  switch (leaf.type) {
    case Type::reg:
    case Type::multi_register: {
      RegisterRef cell = map.reg(leaf.name, leaf.type);
      if (random.chance(percent(10))) {
        did(Op::Kind::clear);
        return cell.clear();
      }
      const Value value = some_value();
      did(Op::Kind::write, 0, value);
      return cell.set(value);
    }
    case Type::max_register:
    case Type::min_register: {
      RegisterRef cell = map.reg(leaf.name, leaf.type);
      if (random.chance(percent(10))) {
        did(Op::Kind::clear);
        return cell.clear();
      }
      const Value value = some_number();
      // One that reads as great already is not written, and does not survive that one's removal.
      const auto shown = cell.get();
      const bool writes =
          !shown || (leaf.type == Type::max_register ? compare_numerically(value, *shown) > 0
                                                     : compare_numerically(value, *shown) < 0);
      if (writes) did(Op::Kind::write, 0, value);
      return cell.set(value);
    }
    case Type::counter: {
      CounterRef cell = map.counter(leaf.name);
      if (random.chance(percent(10))) {
        did(Op::Kind::reset);
        return cell.reset();
      }
      const std::int64_t amount = random.between_signed(-5, 10);
      did(Op::Kind::add, amount);
      return cell.add(amount);
    }
    case Type::enable_flag:
    case Type::disable_flag: {
      const bool on = random.coin();
      did(on ? Op::Kind::enable : Op::Kind::disable);
      return map.flag(leaf.name, leaf.type).set(on);
    }
    case Type::set:
    case Type::remove_wins_set: {
      SetRef cell = map.set(leaf.name, leaf.type);
      const std::int64_t pick = random.between_signed(0, 9);
      const Value element = pick < 6 ? Value(pick) : Value("e" + std::to_string(pick));
      const bool adds = random.chance(percent(60));
      did(adds ? Op::Kind::set_add : Op::Kind::set_remove, 0, element);
      return adds ? cell.add(element) : cell.remove(element);
    }
    case Type::list:
      return write_list(map, index, ops);
    case Type::text:
      return write_text(map, index, ops);
    case Type::log:
      return write_log(map, index, ops);
    case Type::bounded_counter:
      return write_bounded_counter(where, map, index, ops);
    case Type::tree:
      return write_tree(where, map, index, ops);
    case Type::sorted_set:
      return write_sorted_set(map, index, ops);
    case Type::map:
    case Type::element:
      break;
  }
  return make_error(ErrorCode::invalid_argument, "no workload writes this type");
}

Status RandomWrites::write_bounded_counter(const Where& where, MapRef map, LeafIndex index,
                                           std::vector<Op>& ops) {
  Random& random = cluster_->random();
  BoundedCounterRef counter = map.bounded_counter(keys_->leaves()[index].name);
  const ReplicaId self = map.self();
  const auto did = [&](Op::Kind kind, std::int64_t amount, const ReplicaId& replica,
                       const ReplicaId& holder = {}) {
    ops.push_back(Op{kind, index, amount, {}, {}, 0, 0});
    ops.back().replica = replica;
    ops.back().holder = holder;
  };
  const std::int64_t amount = random.between_signed(1, 8);
  const auto gathers = [&] {
    if (counter.rights(self) >= amount) return;
    for (const RightsHolder& holder : former_rights(counter)) {
      did(Op::Kind::rights, -holder.rights, holder.replica);
      did(Op::Kind::rights, holder.rights, self);
    }
  };
  const std::uint64_t action = random.below(10);
  const NodeIndex other = cluster_->draw_node();
  if (action < 3) {
    if (counter.rights_here() >= amount) {
      gathers();
      did(Op::Kind::rights, -amount, self);
      return counter.decrement(amount);
    }
    const Status refused = counter.decrement(amount);
    if (!refused.ok() && refused.error().code == ErrorCode::out_of_range) return {};
    return make_error(
        ErrorCode::invalid_argument,
        "a decrement that exceeds the local rights was not rejected with out_of_range");
  }
  if (action == 3 && cluster_->up(other) && counter.rights_here() >= amount) {
    const ReplicaId receiver = cluster_->document(other, where.space).self();
    if (!counter.owns(receiver)) {
      gathers();
      did(Op::Kind::rights, -amount, self);
      did(Op::Kind::rights, amount, receiver);
      return counter.transfer(amount, receiver);
    }
  }
  if (action == 4 || action == 5) {
    const auto before = counter.own_request();
    const Result<ReplicaId> asked = counter.ask(amount);
    if (!asked.ok()) return asked.error().code == ErrorCode::not_found ? Status() : asked.error();
    const bool same = before && before->asked == *asked && before->amount == amount;
    if (!same) did(Op::Kind::ask, amount, self, *asked);
    return {};
  }
  if (action == 6) {
    if (counter.own_request()) did(Op::Kind::end_request, 0, self);
    return counter.withdraw();
  }
  if (action == 7 && index != keys_->funds() && !counter.exists()) {
    const std::int64_t bound = random.between_signed(-5, 5);
    ops.push_back(Op{Op::Kind::write, index, 0, Value(bound), {}, 0, 0});
    return counter.create(bound);
  }
  did(Op::Kind::rights, amount, self);
  return counter.increment(amount);
}

Status RandomWrites::write_tree(const Where& where, MapRef map, LeafIndex index,
                                std::vector<Op>& ops) {
  Random& random = cluster_->random();
  const Leaf& leaf = keys_->leaves()[index];
  const Document& document = cluster_->document(where.node, where.space);
  TreeRef tree = map.tree(leaf.name);
  const std::vector<TreeItem> items = tree.items();
  const auto did = [&](Op::Kind kind, const std::string& name) -> Op& {
    ops.push_back(Op{kind, index, 0, {}, {}, 0, 0});
    ops.back().name = name;
    return ops.back();
  };
  const std::string name = tree_names[random.below(std::size(tree_names))];
  const bool is_there = tree.contains(name);
  const std::uint64_t action = random.below(10);
  if (action < 2) {
    const Value value(next_number_++);
    did(Op::Kind::tree_write, name).value = value;
    return tree.properties(name).reg(tree_property).set(value);
  }
  // Each write takes a dot: what is beyond those of the node itself are places of others.
  const Sequence first = map.next_dot().sequence;
  if (action < 4 && is_there) {
    // Itself, and all that stands below: the items that follow it, deeper.
    auto item =
        std::find_if(items.begin(), items.end(), [&](const TreeItem& i) { return i.name == name; });
    const std::size_t depth = item->depth;
    const std::size_t ops_before = ops.size();
    Sequence own = 0;
    do {
      did(Op::Kind::tree_remove, item->name);
      own += document.exists(leaf.path.child(Type::element, Value(item->name))) ? 1 : 0;
      own += tree.properties(item->name).exists() ? 1 : 0;
    } while (++item != items.end() && item->depth > depth);
    Status status = tree.remove(name);
    const bool keeps_others = map.next_dot().sequence - first > own;
    for (std::size_t i = ops_before; i < ops.size(); ++i) ops[i].keeps_others = keeps_others;
    return status;
  }
  std::string parent;
  if (!items.empty() && random.chance(percent(75))) parent = items[random.below(items.size())].name;
  for (std::string above = parent; !above.empty(); above = *tree.parent(above)) {
    if (above == name) parent.clear();  // not below itself
    if (parent.empty()) break;
  }
  std::vector<std::string> siblings = tree.children(parent);
  std::erase(siblings, name);
  const std::size_t at = random.below(siblings.size() + 1);
  Op& placed = did(Op::Kind::tree_place, name);
  placed.parent = parent;
  placed.moves = is_there;
  Status status = is_there ? tree.move(name, parent, at) : tree.create(name, parent, at);
  // A new one says that it exists, too.
  placed.keeps_others = map.next_dot().sequence - first > (is_there ? 1 : 2);
  return status;
}

}  // namespace rejoin::simulation
