#include "nodes/node_tree.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <utility>

#include "rejoin/crdt/assert.h"
#include "values/hash_input.h"

namespace rejoin {

namespace {

StateHash child_hash(const StateHash& parent, Type type, const Value& key) {
  if (key.is_string() || key.is_bytes()) {
    // One pass over the name, seeded by where it stands.
    const std::uint64_t seed = parent.low ^ (parent.high * 0x9E3779B97F4A7C15ull) ^
                               (static_cast<std::uint64_t>(type) << 56) ^
                               (static_cast<std::uint64_t>(key.kind()) << 48);
    return hash_bytes(key.contents(), seed);
  }
  HashInput in;
  in.add(parent);
  in.add(static_cast<std::uint64_t>(type));
  in.add(key);
  return in.hash();
}

}  // namespace

NodeTree::NodeTree() {
  table_.assign(64, Slot{0, no_node});
  const NodeIndex index = new_node(no_node, Type::map, Value(), 0);
  REJOIN_ASSERT(index == root);
  node(root).path_hash = hash_bytes("rejoin root");
  node(root).is_name_loaded = true;
}

std::size_t NodeTree::memory_bytes() const {
  return pool_.memory_bytes() + table_.size() * sizeof(Slot);
}

[[gnu::flatten]] std::uint32_t NodeTree::name_hash(NodeIndex parent, const Value& key) const {
  const StateHash& above = node(parent).path_hash;
  const auto hash = [&](std::string_view bytes) {
    return static_cast<std::uint32_t>(table_hash(bytes, above.low + above.high));
  };
  if (key.is_string() || key.is_bytes()) return hash(key.contents());
  if (!key.is_integer()) return static_cast<std::uint32_t>(child_hash(above, Type::element, key).low);
  const auto bytes = std::bit_cast<std::array<char, 8>>(key.as_integer());
  return hash({bytes.data(), bytes.size()});
}

template <class IsWanted>
NodeIndex NodeTree::probe(NodeIndex parent, const Value& key, std::uint32_t hash,
                          IsWanted is_wanted) const {
  const std::size_t mask = table_.size() - 1;
  for (std::size_t slot = hash & mask;; slot = (slot + 1) & mask) {
    const NodeIndex candidate = table_[slot].node;
    if (candidate == no_node) return no_node;
    if (table_[slot].hash != hash) continue;
    const Node& n = node(candidate);
    if (n.parent == parent && n.key == key && is_wanted(candidate, n)) return candidate;
  }
}

[[gnu::flatten]] NodeIndex NodeTree::find_child_hashed(NodeIndex parent, Type type, const Value& key,
                                      std::uint32_t hash) const {
  return probe(parent, key, hash, [type](NodeIndex, const Node& n) { return n.type == type; });
}

void NodeTree::note_use(NodeIndex index) const {
  const std::atomic_ref used(pool_[index].used);  // readers may share the tree
  if (!used.load(std::memory_order_relaxed)) used.store(true, std::memory_order_relaxed);
}

NodeIndex NodeTree::find_or_load_child(NodeIndex parent, Type type, const Value& key,
                                       std::uint32_t hash) const {
  const NodeIndex found = find_child_hashed(parent, type, key, hash);
  if (found == no_node) return loader_->load_child(parent, type, key);
  note_use(found);
  return found;
}

NodeIndex NodeTree::find_child(NodeIndex parent, Type type, const Value& key) const {
  if (!node(parent).partial) return find_resident_child(parent, type, key);
  return find_or_load_child(parent, type, key, name_hash(parent, key));
}

Namesakes NodeTree::find_resident_name(NodeIndex parent, const Value& key) const {
  Namesakes found;
  if (node(parent).first_child == no_node) return found;
  probe(parent, key, name_hash(parent, key), [&](NodeIndex index, const Node& n) {
    found.push_back(index);
    return !n.shares_name;
  });
  // The order of the table depends on what was evicted.
  std::ranges::sort(found, {}, [&](NodeIndex index) { return node(index).type; });
  return found;
}

Namesakes NodeTree::find_name(NodeIndex parent, const Value& key) const {
  Namesakes found = find_resident_name(parent, key);
  if (!node(parent).partial) return found;
  if (found.empty() || !node(found.front()).is_name_loaded) {
    loader_->load_name(parent, key);
    found = find_resident_name(parent, key);
  }
  for (const NodeIndex index : found) note_use(index);
  return found;
}

NodeIndex NodeTree::add_child(NodeIndex parent, Type type, const Value& key) {
  const std::size_t doomed = doomed_count();
  const NodeIndex index = new_node(parent, type, key, name_hash(parent, key));
  forget_doomed(doomed);
  return index;
}

void NodeTree::forget_doomed(std::size_t count) {
  for (; doomed_.size() > count; doomed_.pop_back()) node(doomed_.back()).doomed = false;
}

void NodeTree::start_generations_after(const NodeTree& other) {
  generation_min_ = generation_max_ = other.generation_max_ + 1;
}

NodeIndex NodeTree::find_resident_child(NodeIndex parent, Type type, const Value& key) const {
  if (node(parent).first_child == no_node) return no_node;
  return find_child_hashed(parent, type, key, name_hash(parent, key));
}

NodeIndex NodeTree::find_or_create_child(NodeIndex parent, Type type, const Value& key) {
  const std::uint32_t hash = name_hash(parent, key);
  NodeIndex found = no_node;
  if (node(parent).partial) {
    found = find_or_load_child(parent, type, key, hash);
  } else if (node(parent).first_child != no_node) {
    found = find_child_hashed(parent, type, key, hash);
  }
  return found != no_node ? found : new_node(parent, type, key, hash);
}

NodeIndex NodeTree::find(const Path& path) const {
  NodeIndex index = root;
  for (const Step& step : path.steps()) {
    index = find_child(index, step.type, step.key);
    if (index == no_node) return no_node;
  }
  return index;
}

NodeIndex NodeTree::find_or_create(const Path& path) {
  NodeIndex index = root;
  for (const Step& step : path.steps()) index = find_or_create_child(index, step.type, step.key);
  return index;
}

NodeIndex NodeTree::resolve(NodeRef ref) const {
  if (ref.index >= end_) return no_node;
  const Node& n = node(ref.index);
  return n.in_use && n.generation == ref.generation ? ref.index : no_node;
}

Path NodeTree::path_of(NodeIndex index) const {
  std::vector<Step> steps(depth_of(index));
  for (std::size_t i = steps.size(); i-- > 0; index = node(index).parent) {
    steps[i] = Step{node(index).type, node(index).key};
  }
  return Path(std::move(steps));
}

std::size_t NodeTree::depth_of(NodeIndex index) const {
  std::size_t depth = 0;
  for (; index != root; index = node(index).parent) ++depth;
  return depth;
}

bool NodeTree::is_live(const Node& n) const {
  if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    return std::any_of(counters->begin(), counters->end(),
                       [](const CounterEntry& e) { return e.live(); });
  }
  const Entries& entries = std::get<Entries>(n.cell);
  if (removal_wins(n)) {
    // A disable-wins flag that reads off is still a written flag; an element that is out is not
    // there.
    if (n.type == Type::disable_flag) return !entries.empty();
    const auto out = std::count_if(entries.begin(), entries.end(),
                                   [](const Entry& e) { return !e.value.as_bool(); });
    const auto size = static_cast<std::ptrdiff_t>(entries.size());
    return size > 0 && out == 0;
  }
  if (!entries.empty()) return true;
  bool live = false;
  with_existing_sequence(n, [&](const auto& sequence) { live = sequence.live_count() > 0; });
  return live;
}

NodeIndex NodeTree::new_node(NodeIndex parent, Type type, const Value& key, std::uint32_t hash) {
  NodeIndex index = free_;
  if (index != no_node) {
    free_ = node(index).next_sibling;
  } else {
    index = end_++;
    if (index == pool_.size()) pool_.grow();
  }
  Node& n = node(index);  // as new: free_node resets it
  n.generation = std::max(n.generation, generation_min_);
  n.next_sibling = no_node;
  n.parent = parent;
  n.type = type;
  n.key = key;
  if (is_counter(type)) n.cell.emplace<CounterEntries>();
  had_bounded_counter_ |= type == Type::bounded_counter;
  if (parent != no_node) {
    Node& p = node(parent);
    n.path_hash = child_hash(p.path_hash, type, key);
    n.next_sibling = p.first_child;
    if (p.first_child != no_node) node(p.first_child).previous_sibling = index;
    p.first_child = index;
    if ((table_used_ + 1) * 3 > table_.size() * 2) grow_table();
    if (table_insert({hash, index}) && p.type == Type::map) note_namesakes(parent, key);
    if (is_float_part(type, key)) p.has_float_parts = had_shared_names_ = true;
    ++table_used_;
    child_order_.note_change(index);
  }
  n.in_use = true;
  ++in_use_;
  // A node made for a write that then fails must not stay.
  if (!pool_.is_loading() && parent != no_node) doom(index);
  return index;
}

void NodeTree::note_namesakes(NodeIndex parent, const Value& key) {
  Namesakes all;
  probe(parent, key, name_hash(parent, key), [&](NodeIndex index, const Node&) {
    all.push_back(index);
    return false;
  });
  had_shared_names_ |= all.size() > 1;
  const bool is_loaded =
      std::ranges::any_of(all, [&](NodeIndex index) { return node(index).is_name_loaded; });
  for (const NodeIndex index : all) {
    node(index).shares_name = all.size() > 1;
    node(index).is_name_loaded = is_loaded;
  }
}

bool NodeTree::table_insert(Slot entry) {
  const std::size_t mask = table_.size() - 1;
  std::size_t slot = entry.hash & mask;
  bool has_twin = false;
  for (; table_[slot].node != no_node; slot = (slot + 1) & mask) {
    has_twin |= table_[slot].hash == entry.hash;
  }
  table_[slot] = entry;
  return has_twin;
}

void NodeTree::table_erase(NodeIndex index) {
  const std::size_t mask = table_.size() - 1;
  std::size_t slot = name_hash(node(index).parent, node(index).key) & mask;
  while (table_[slot].node != index) slot = (slot + 1) & mask;
  // Backward-shift deletion: no tombstones.
  for (std::size_t next = (slot + 1) & mask; table_[next].node != no_node;
       next = (next + 1) & mask) {
    const std::size_t home = table_[next].hash & mask;
    if (((next - home) & mask) >= ((next - slot) & mask)) {
      table_[slot] = table_[next];
      slot = next;
    }
  }
  table_[slot].node = no_node;
  --table_used_;
}

void NodeTree::grow_table() {
  const std::vector<Slot> before =
      std::exchange(table_, std::vector<Slot>(table_.size() * 2, Slot{0, no_node}));
  for (const Slot& entry : before) {
    if (entry.node != no_node) table_insert(entry);
  }
}

void NodeTree::doom(NodeIndex index) {
  Node& n = node(index);
  if (n.doomed || index == root) return;
  n.doomed = true;
  doomed_.push_back(index);
}

void NodeTree::count_live(NodeIndex index, bool was, bool is) {
  if (was == is) return;
  for (NodeIndex i = index; i != no_node; i = node(i).parent) node(i).live += is ? 1 : -1;
}

std::optional<NodeIndex> NodeTree::take_empty() {
  while (!doomed_.empty()) {
    const NodeIndex index = doomed_.back();
    doomed_.pop_back();
    Node& n = node(index);
    if (!n.in_use) continue;
    n.doomed = false;
    if (is_empty(n)) return index;
  }
  clear_and_free(doomed_);
  return std::nullopt;
}

void NodeTree::remove(NodeIndex index) {
  const NodeIndex parent = node(index).parent;
  unlink(index);
  if (is_empty(node(parent))) doom(parent);
}

void NodeTree::unlink(NodeIndex index) {
  Node& n = node(index);
  child_order_.note_change(index);
  table_erase(index);
  if (n.shares_name) note_namesakes(n.parent, n.key);
  Node& p = node(n.parent);
  if (n.previous_sibling != no_node) {
    node(n.previous_sibling).next_sibling = n.next_sibling;
  } else {
    p.first_child = n.next_sibling;
  }
  if (n.next_sibling != no_node) node(n.next_sibling).previous_sibling = n.previous_sibling;
  const std::uint32_t generation = n.generation;
  n = Node{};
  n.generation = generation + 1;
  n.next_sibling = free_;
  free_ = index;
  --in_use_;
  generation_max_ = std::max(generation_max_, n.generation);
}

std::vector<NodeIndex> NodeTree::nodes_at(std::vector<std::uint64_t> places) const {
  std::sort(places.begin(), places.end());
  std::vector<NodeIndex> nodes;
  for_each([&](NodeIndex index) {
    if (std::binary_search(places.begin(), places.end(), node(index).path_hash.low)) {
      nodes.push_back(index);
    }
  });
  return nodes;
}

}  // namespace rejoin
