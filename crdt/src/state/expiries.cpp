#include "state/expiries.h"

#include <algorithm>

#include "formats/cell_source.h"
#include "nodes/node_paths.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin {

namespace {
constexpr std::int64_t retry_after_millis = 100;
}  // namespace

Value Lifetime::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.varint(static_cast<std::uint64_t>(since));
  out.varint(until == endless ? 0 : static_cast<std::uint64_t>(until));
  if (original_since != 0 || provisional_clock != 0) {
    out.varint(static_cast<std::uint64_t>(original_since));
  }
  if (provisional_clock != 0) {
    out.varint(provisional_clock);
    out.varint(static_cast<std::uint64_t>(correction));
  }
  return Value::bytes(bytes);
}

Lifetime Lifetime::of(const Value& value) {
  Reader in(value.contents());
  const auto first = static_cast<std::int64_t>(in.varint_at_most(time_max));
  const auto last = static_cast<std::int64_t>(in.varint_at_most(time_max));
  if (!value.is_bytes() || !in.ok()) return {};
  const auto next = [&](std::uint64_t max) {
    const std::uint64_t field = in.at_end() ? 0 : in.varint_at_most(max);
    return in.ok() ? static_cast<std::int64_t>(field) : 0;
  };
  return {first, last == 0 ? endless : last, next(time_max),
          static_cast<std::uint32_t>(next(UINT32_MAX)), next(time_max)};
}

Lifetime Expiries::corrected(Lifetime lifetime) const {
  if (!doubt_.corrections || lifetime.until == Lifetime::endless) return lifetime;
  const auto found = doubt_.corrections->find(lifetime.provisional_clock);
  if (found == doubt_.corrections->end()) return lifetime;
  const std::int64_t first = std::max<std::int64_t>(1, lifetime.until - lifetime.correction);
  lifetime.correction = std::min<std::int64_t>(found->second.count(), Lifetime::time_max - first);
  lifetime.until = first + lifetime.correction;
  return lifetime;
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
  const auto found = indexed_.find(record);
  return found == indexed_.end() ? Lifetime::endless : found->second.until;
}

Path Expiries::mirrored_path(NodeIndex mirror) const {
  const Path whole = tree_.path_of(mirror);
  return Path(std::vector<Step>(whole.steps().begin() + mirror_depth, whole.steps().end()));
}

std::vector<NodeIndex> Expiries::named(const Path& path, NodeIndex top) const {
  for (std::size_t i = 0; i + 1 < path.depth(); ++i) top = below(top, path.steps()[i].key);
  std::vector<NodeIndex> nodes;
  if (top == no_node) return nodes;
  for (const NodeIndex node : tree_.find_name(top, path.steps().back().key)) {
    if (tree_.node(node).live > 0) nodes.push_back(node);
  }
  return nodes;
}

// ---- The index ----

NodeIndex Expiries::record_of(std::string_view key) const {
  std::vector<Step> steps;
  NodeIndex record = decode_stored_key(ExpiryIndex::path_in(key), steps) ? timetable() : no_node;
  for (const Step& step : steps) {
    if (record != no_node) record = tree_.find_child(record, step.type, step.key);
  }
  const auto found = indexed_.find(record);
  if (found == indexed_.end()) return no_node;
  bool is_current = false;
  for_each_key(record, ExpiryIndex::path_in(key), found->second,
               [&](const std::string& own) { is_current |= own == key; });
  return is_current ? record : no_node;
}

std::vector<NodeIndex> Expiries::copies_at(NodeIndex mirror, std::int64_t from,
                                           std::size_t count_max) const {
  std::vector<NodeIndex> records;
  if (!index_.has_copies()) return records;
  const Node& map = tree_.node(mirror);
  const NodeIndex child = map.first_child;
  const bool has_several =
      map.partial || (child != no_node && tree_.node(child).next_sibling != no_node);
  if (!has_several && !is_of_copy(child)) return records;
  ExpiryIndex::Scan scan(index_, {ExpiryIndex::by_mirror(map.path_hash, from),
                                  ExpiryIndex::by_mirror(map.path_hash, -1)});
  for (std::string key; records.size() < count_max && scan.next(key);) {
    const NodeIndex record = record_of(key);
    if (record != no_node && tree_.node(record).parent == mirror) records.push_back(record);
  }
  return records;
}

bool Expiries::is_record(NodeIndex index) const {
  const NodeIndex map = tree_.find_resident_child(NodeTree::root, Type::map, expiry_map);
  const NodeIndex table =
      map == no_node ? no_node : tree_.find_resident_child(map, Type::map, timetable_name);
  if (table == no_node || tree_.node(index).key == Value(timetable_name)) return false;
  for (NodeIndex i = tree_.node(index).parent; i != NodeTree::root; i = tree_.node(i).parent) {
    const Node& node = tree_.node(i);
    if (node.type != Type::map) return false;
    if (node.parent == table) return !is_hidden_name(node.key.contents());
  }
  return false;
}

std::optional<Expiries::Indexed> Expiries::read_record(NodeIndex record) const {
  const Node& node = tree_.node(record);
  std::optional<Indexed> indexed;
  for (const Entry& entry : std::get<Entries>(node.cell)) {
    const Lifetime lifetime = Lifetime::of(entry.value);
    if (!indexed) indexed.emplace();
    indexed->until = std::max(indexed->until, lifetime.until);
    indexed->is_provisional |= lifetime.provisional_clock != 0;
    if (!node.key.contents().empty()) indexed->since = std::max(indexed->since, lifetime.since);
  }
  return indexed;
}

std::string Expiries::path_below_timetable(NodeIndex record) const {
  std::string key = stored_key(tree_, record);
  const std::size_t first = step_length(key);
  key.erase(0, first + step_length(std::string_view(key).substr(first)));
  return key;
}

template <class Visit>
void Expiries::for_each_key(NodeIndex record, std::string_view path, const Indexed& indexed,
                            Visit visit) const {
  const Node& node = tree_.node(record);
  visit(ExpiryIndex::by_time(indexed.until == Lifetime::endless ? 0 : indexed.until, path));
  if (node.key.contents().empty()) return;
  const Result<Dot> made_by = Dot::parse(node.key.contents());
  visit(ExpiryIndex::by_age(indexed.since, made_by ? made_by->sequence : 0, path));
  visit(ExpiryIndex::by_mirror(tree_.node(node.parent).path_hash, indexed.until, path));
}

void Expiries::note_loaded(NodeIndex index) {
  if (!index_.is_stored()) {
    const bool had_new = has_new_provisional_;
    tell(index);
    has_new_provisional_ = had_new;  // loading is no arrival
    return;
  }
  if (tree_.node(index).type != expiry_record_type || !is_record(index)) return;
  if (const std::optional<Indexed> indexed = read_record(index)) indexed_[index] = *indexed;
}

void Expiries::index_record(NodeIndex index) {
  if (!is_record(index)) return;
  const Node& record = tree_.node(index);
  for (const Entry& entry : std::get<Entries>(record.cell)) {
    index_.note_write(writers_.to_dot(entry.dot()));
  }
  const bool had_passed = until(index) <= now_;
  const std::optional<Indexed> indexed = read_record(index);
  const std::string path = path_below_timetable(index);
  if (const auto before = indexed_.find(index); before != indexed_.end()) {
    for_each_key(index, path, before->second, [&](const std::string& key) { index_.erase(key); });
    indexed_.erase(before);
  }
  if (indexed) {
    has_new_provisional_ |= indexed->is_provisional;
    indexed_[index] = *indexed;
    for_each_key(index, path, *indexed, [&](const std::string& key) { index_.insert(key); });
  }
  if (had_passed != (until(index) <= now_) && record.key.contents().empty()) {
    tell_readers(mirrored_path(record.parent));
  }
}

bool Expiries::set_time(std::int64_t now) {
  const std::int64_t before =
      std::exchange(now_, std::clamp<std::int64_t>(now, 0, Lifetime::time_max));
  if (std::exchange(has_new_provisional_, false)) arrival_ = now_;
  const bool may_pass = now_ < before || index_.next_due() <= now_;
  if (now_ != before) index_.set_time(now_);
  bool has_passed = false;
  const auto tell_of_passed = [&] {
    ExpiryIndex::Scan scan(
        index_, ExpiryIndex::due_within(std::min(before, now_) + 1, std::max(before, now_)));
    for (std::string key; scan.next(key); has_passed = true) {
      std::vector<Step> steps;
      if (!decode_stored_key(ExpiryIndex::path_in(key), steps) || steps.size() < 2) continue;
      if (steps.back().key.contents().empty()) tell_readers(Path(std::move(steps)).parent());
    }
  };
  if (may_pass && !catch_load_error(tell_of_passed)) {  // anything may have expired
    memos_.invalidate_all();
    changed_.add(NodeTree::root);
    has_passed = true;
  }
  retry_at_.reset();
  if (!catch_load_error([&] { index_.refresh(); })) retry_at_ = now_ + retry_after_millis;
  return has_passed || retry_at_.has_value();
}

void Expiries::tell_readers(const Path& path) {
  // This may run in the middle of a change, which must not fail. So nothing is loaded: the partial
  // map above an evicted name stands for it.
  NodeIndex map = NodeTree::root;
  for (std::size_t i = 0; tree_.loader() != nullptr && i < path.depth() && map != no_node; ++i) {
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
  if (node.partial) tree_.loader()->exclude_readers();
  for (NodeIndex child = node.first_child; child != no_node;
       child = tree_.node(child).next_sibling) {
    if (is_shown(child)) return true;
  }
  bool found = false;
  if (node.partial) {
    tree_.loader()->visit_evicted(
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
