#include "rejoin/crdt/types/large_values.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <vector>

#include "names/name.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/types/set.h"
#include "rejoin/crdt/types/sorted_set.h"
#include "segments/summaries.h"
#include "types/expiry/timetable.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

constexpr std::size_t steps_per_load = 8;
constexpr std::size_t children_per_step = 4096;
// A tombstone's key is also in its event, its checkpoint, the journal and the garbage queue, and
// the store copies each of those several times.
constexpr std::size_t copies_per_key = 32;

std::size_t step_bytes(const Store& store) {
  const std::size_t limit = store.pager ? store.pager->cache().load_bytes_max : SIZE_MAX;
  return limit == SIZE_MAX ? limit : limit / steps_per_load;
}

std::size_t elements_per_step(const Store& store, NodeIndex index, std::size_t first,
                              std::size_t count) {
  const std::size_t bytes_max = step_bytes(store);
  if (bytes_max == SIZE_MAX) return count;
  std::size_t taken = 0;
  with_existing_sequence(store.tree.node(index), [&]<class Tree>(const Tree& sequence) {
    constexpr std::size_t stride = std::is_same_v<Tree, TextSequence> ? 256 : 1;
    for (std::size_t bytes = 0; taken < count && (taken == 0 || bytes < bytes_max);) {
      const std::size_t next = std::min(stride, count - taken);
      sequence.for_each_live(first + taken, next, [&](const auto& piece) {
        bytes += run_bytes + size_in_memory(piece.content);
      });
      taken += next;
    }
  });
  return taken;
}

// One step. It walks the subtree in the order of its stored keys, from `position` on.
class PartRemover : StoreWorker {
 public:
  PartRemover(Store& store, std::string& position)
      : StoreWorker(store),
        position_(position),
        cache_(store.pager->cache()),
        loaded_max_(cache_.loaded_bytes + step_bytes(store)) {}

  Result<bool> remove(NodeIndex index) {
    const std::string key = stored_key(tree_, index);
    const bool has_begun = position_.starts_with(key);
    if (!has_begun && load_whole(index)) return remove_whole(index);
    if (!has_begun) {
      position_ = key;
      return false;  // the attempt has used up this step
    }
    REJOIN_TRY_ASSIGN(const bool is_empty, is_sequence(tree_.node(index).type)
                                               ? remove_elements(index)
                                               : remove_children(index));
    if (!is_empty) return false;
    if (tree_.node(index).live == 0 || load_whole(index)) return remove_whole(index);
    // Removing the subtree would load its tombstones.
    REJOIN_TRY(store_.writes.check_writable(index));
    if (tree_.is_live(tree_.node(index))) store_.writes.remove_entries(index);
    REJOIN_TRY(Timetable(store_).forget(tree_.path_of(index), false));
    return true;
  }

 private:
  bool is_full() const {
    return cache_.loaded_bytes + copies_per_key * key_bytes_ > loaded_max_ ||
           children_ >= children_per_step;
  }

  bool load_whole(NodeIndex index) {
    if (tree_.node(index).live == 0 || !store_.has_evicted()) return true;
    if (tree_.node(index).partial &&
        tree_.node(index).live * node_overhead_bytes > step_bytes(store_)) {
      return false;
    }
    const std::size_t limit = cache_.load_bytes_max;
    cache_.load_bytes_max = std::min(limit, cache_.loaded_bytes + step_bytes(store_));
    const Status loaded = catch_load_error([&] {
      store_.pager->load_for_removal(index, std::vector(writers_.size(), limits::sequence_max));
    });
    cache_.load_bytes_max = limit;
    if (!loaded && loaded.error().code != ErrorCode::limit_exceeded)
      throw LoadError(loaded.error());
    return loaded.ok();
  }

  Result<bool> remove_whole(NodeIndex index) {
    const Node& node = tree_.node(index);
    const NodeRef parent = tree_.ref(node.parent);
    const Value key = node.key;
    const Type type = tree_.parent_type(node);
    if (type == Type::map) {
      REJOIN_TRY(MapRef(&store_, parent).remove(key.contents(), node.type));
    } else if (node.live > 0) {
      REJOIN_TRY(type == Type::sorted_set ? SortedSetRef(&store_, parent).remove(key)
                                          : SetRef(&store_, parent).remove(key));
    }
    return true;
  }

  Result<bool> remove_elements(NodeIndex index) {
    const std::size_t size = store_.writes.sequence_size(index);
    if (size == 0) return true;
    REJOIN_TRY(store_.writes.check_writable(index));
    const std::size_t count = elements_per_step(store_, index, 0, size);
    if (tree_.node(index).type == Type::log) {
      store_.writes.remove_first_entries(index, count);
    } else {
      store_.writes.sequence_remove(index, 0, count);
      store_.writes.settle();
    }
    return false;
  }

  Result<bool> remove_child(NodeIndex child) {
    ++children_;
    if (child == no_node) return true;
    key_bytes_ += tree_.node(child).key.contents().size();
    return remove(child);
  }

  Result<bool> remove_children(NodeIndex parent) {
    const std::string key = stored_key(tree_, parent);
    // The position is the key of a child that is begun, or of one that is done and a zero.
    std::string from = position_.substr(0, key.size() + step_length(position_.substr(key.size())));
    if (from.size() > key.size() && position_ == from + '\0') from = key_after(from);
    while (const auto next = store_.pager->stored_child(parent, from)) {
      const auto& [step, child_key] = *next;
      if (is_full()) return false;
      REJOIN_TRY_ASSIGN(const bool is_gone,
                        remove_child(tree_.find_child(parent, step.type, step.key)));
      if (!is_gone) return false;
      position_ = child_key + '\0';
      from = key_after(child_key);
    }
    std::vector<NodeIndex> unstored;
    tree_.for_each_resident_child(parent, [&](NodeIndex child) {
      if (tree_.node(child).live > 0) unstored.push_back(child);
    });
    for (const NodeIndex child : unstored) {
      if (is_full()) return false;
      REJOIN_TRY_ASSIGN(const bool is_gone, remove_child(child));
      if (!is_gone) return false;
    }
    return true;
  }

  std::string& position_;
  CellCache& cache_;
  const std::size_t loaded_max_;
  std::size_t children_ = 0;
  std::size_t key_bytes_ = 0;  // of those
};

}  // namespace

Result<bool> remove_part(MapRef map, std::string_view name, Type type, std::string& position) {
  const NodeIndex parent = ViewAccess::held_node(map);
  Store& store = *ViewAccess::store(map);
  if (parent != no_node && step_bytes(store) != SIZE_MAX) {
    const Expiries::Suspension as_held(store.expiries);
    const NodeIndex child = store.tree.find_child(parent, type, Value(name));
    if (child != no_node) {
      Result<bool> is_gone = PartRemover(store, position).remove(child);
      if (!is_gone || !*is_gone) return is_gone;
      const Name rest(store, child);
      if (std::ranges::count(rest.held(), child) == std::ssize(rest.held())) return true;
    }
  }
  REJOIN_TRY(map.remove(name));
  return true;
}

std::size_t removable_at_once(const ListView& list, std::size_t first, std::size_t count) {
  const NodeIndex index = ViewAccess::node(list);
  return index == no_node ? count
                          : elements_per_step(*ViewAccess::store(list), index, first, count);
}

bool is_read_in_pages(const View& container) {
  const NodeIndex index = ViewAccess::node(container);
  if (index == no_node) return false;
  const Store& store = *ViewAccess::store(container);
  return store.tree.node(index).partial && step_bytes(store) != SIZE_MAX;
}

std::size_t cells_below(const MapView& map) {
  const NodeIndex index = ViewAccess::node(map);
  if (index == no_node) return 0;
  const NodeTree& tree = ViewAccess::store(map)->tree;
  return tree.node(index).live - (tree.is_live(tree.node(index)) ? 1 : 0);
}

bool has_loaded_enough(const View& view) {
  const Store* store = ViewAccess::store(view);
  return store != nullptr && store->pager &&
         store->pager->cache().loaded_bytes > step_bytes(*store);
}

std::size_t uncommitted_bytes(const View& view) {
  const Store* store = ViewAccess::store(view);
  return store != nullptr && store->writes.is_open() ? store->writes.encoded_bytes() : 0;
}

}  // namespace rejoin
