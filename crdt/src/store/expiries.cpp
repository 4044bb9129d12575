#include "store/expiries.h"

#include <algorithm>

#include "paging/pager.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin {

Value Lifetime::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.varint(static_cast<std::uint64_t>(since));
  out.varint(until == endless ? 0 : static_cast<std::uint64_t>(until));
  if (original_since != 0) out.varint(static_cast<std::uint64_t>(original_since));
  return Value::bytes(bytes);
}

Lifetime Lifetime::of(const Value& value) {
  Reader in(value.contents());
  const auto first = static_cast<std::int64_t>(in.varint_at_most(time_max));
  const auto last = static_cast<std::int64_t>(in.varint_at_most(time_max));
  if (!value.is_bytes() || !in.ok()) return {};
  const auto original = static_cast<std::int64_t>(in.at_end() ? 0 : in.varint_at_most(time_max));
  return {first, last == 0 ? endless : last, in.ok() ? original : 0};
}

// ---- The timetable ----

NodeIndex Expiries::below(NodeIndex mirror, const Value& name) const {
  return mirror == no_node ? no_node : tree_.find_child(mirror, Type::map, name);
}

NodeIndex Expiries::timetable() const {
  return below(below(NodeTree::root, expiry_map), timetable_name);
}

NodeIndex Expiries::record_at(NodeIndex mirror) const {
  return mirror == no_node ? no_node : tree_.find_child(mirror, expiry_record_type, "");
}

std::int64_t Expiries::until(NodeIndex record) const {
  const auto found = until_.find(record);
  return found == until_.end() ? Lifetime::endless : found->second;
}

Path Expiries::mirrored_path(NodeIndex mirror) const {
  const Path whole = tree_.path_of(mirror);
  return Path(std::vector<Step>(whole.steps().begin() + mirror_depth, whole.steps().end()));
}

std::vector<NodeIndex> Expiries::named(const Path& path, NodeIndex top) const {
  for (std::size_t i = 0; i + 1 < path.depth(); ++i) top = below(top, path.steps()[i].key);
  std::vector<NodeIndex> nodes;
  for (std::uint8_t type = 1; top != no_node && is_known_type(type); ++type) {
    const NodeIndex node = tree_.find_child(top, static_cast<Type>(type), path.steps().back().key);
    if (node != no_node && tree_.node(node).live > 0) nodes.push_back(node);
  }
  return nodes;
}

// ---- The index ----

std::vector<NodeIndex> Expiries::copies_at(NodeIndex mirror) const {
  std::vector<NodeIndex> records;
  for (auto at = copies_.lower_bound({mirror, 0}); at != copies_.end() && at->first == mirror;
       ++at) {
    records.push_back(at->second);
  }
  return records;
}

bool Expiries::is_record(NodeIndex index) const {
  const NodeIndex table = timetable();
  if (table == no_node || tree_.node(index).key == Value(timetable_name)) return false;
  for (NodeIndex i = tree_.node(index).parent; i != NodeTree::root; i = tree_.node(i).parent) {
    const Node& node = tree_.node(i);
    if (node.type != Type::map) return false;
    if (node.parent == table) return !is_hidden_name(node.key.contents());
  }
  return false;
}

void Expiries::index_record(NodeIndex index) {
  if (!is_record(index)) return;
  const auto due = [&] { return until(index) == Lifetime::endless ? 0 : until(index); };
  const bool had_passed = until(index) <= now_;
  by_time_.erase({due(), index});
  until_.erase(index);
  copies_.erase({tree_.node(index).parent, index});
  const Node& record = tree_.node(index);
  for (const Entry& entry : std::get<Entries>(record.cell)) {
    until_[index] = std::max(until_[index], Lifetime::of(entry.value).until);
  }
  if (until_.contains(index)) {
    by_time_.emplace(due(), index);
    if (!record.key.contents().empty()) copies_.emplace(record.parent, index);
  }
  if (had_passed != (until(index) <= now_)) tell_readers(index);
}

bool Expiries::set_time(std::int64_t now) {
  const std::int64_t before =
      std::exchange(now_, std::clamp<std::int64_t>(now, 0, Lifetime::time_max));
  const auto first = by_time_.upper_bound({std::min(before, now_), no_node});
  const auto end = by_time_.upper_bound({std::max(before, now_), no_node});
  for (auto passed = first; passed != end; ++passed) tell_readers(passed->second);
  return first != end;
}

void Expiries::tell_readers(NodeIndex record) {
  if (!tree_.node(record).key.contents().empty()) return;
  const Path path = mirrored_path(tree_.node(record).parent);
  // This may run in the middle of a change, which must not fail. So nothing is loaded: the partial
  // map above an evicted name stands for it.
  NodeIndex map = NodeTree::root;
  for (std::size_t i = 0; pager_ != nullptr && i < path.depth() && map != no_node; ++i) {
    const Value& name = path.steps()[i].key;
    const NodeIndex child = tree_.find_resident_child(map, Type::map, name);
    if (tree_.node(map).partial && (child == no_node || i + 1 == path.depth())) {
      if (tree_.node(map).has_memo) memos_.begin_anew(map);
      memos_.tell(map);
      return changed_.add(map);
    }
    map = child;
  }
  for (const NodeIndex node : named(path)) {
    memos_.tell(node);
    changed_.add(node);
  }
}

// ---- What is shown ----

Expiries::Descent Expiries::descend(NodeIndex index) const {
  if (index == no_node) return {no_node, no_node};
  if (index == NodeTree::root) return {timetable(), no_node};
  const Node& node = tree_.node(index);
  const Descent above = descend(node.parent);
  if (above.mirror == no_node || above.expired != no_node) return above;
  const NodeIndex mirror = below(above.mirror, node.key);
  return {node.type == Type::map ? mirror : no_node,
          until(record_at(mirror)) <= now_ ? mirror : no_node};
}

bool Expiries::shows_despite_expiries(NodeIndex index) const {
  const Descent found = descend(index);
  return found.expired == no_node && shows_below(index, found.mirror);
}

// A map that is there only for what is in it goes with the last of that.
bool Expiries::shows_below(NodeIndex index, NodeIndex mirror) const {
  const Node& node = tree_.node(index);
  if (mirror == no_node || node.type != Type::map || tree_.is_live(node)) return true;
  const auto is_shown = [&](NodeIndex child) {
    if (tree_.node(child).live == 0) return false;
    const NodeIndex next = below(mirror, tree_.node(child).key);
    return until(record_at(next)) > now_ && shows_below(child, next);
  };
  for (NodeIndex child = node.first_child; child != no_node;
       child = tree_.node(child).next_sibling) {
    if (is_shown(child)) return true;
  }
  bool found = false;
  if (node.partial) {
    pager_->visit_evicted(
        index, "", [&](std::string_view) { return found; },
        [&](NodeIndex child) { found = is_shown(child); });
  }
  return found;
}

bool Expiries::lists(NodeIndex child) const {
  const Node& node = tree_.node(child);
  return shows(child) && !(node.parent == NodeTree::root && is_hidden_name(node.key.contents()));
}

}  // namespace rejoin
