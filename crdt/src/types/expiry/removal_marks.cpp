#include "types/expiry/removal_marks.h"

#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/reserved.h"
#include "types/remove_cells.h"

namespace rejoin {
namespace {

constexpr std::string_view mark_name = "rejoin.removed";

}  // namespace

bool RemovalMarks::is_mark(const Path& record) {
  const std::vector<Step>& steps = record.steps();
  return steps.size() > mirror_depth + mark_depth && steps[0].key == Value(expiry_map) &&
         steps[1].key == Value(timetable_name) && steps.back() == Step{expiry_record_type, ""} &&
         steps[steps.size() - mark_depth].key == Value(mark_name);
}

bool RemovalMarks::is_mark(NodeIndex record) const {
  return record != no_node && tree_.node(tree_.node(record).parent).key == Value(mark_name) &&
         expiries_.until(record) == Lifetime::endless && is_mark(tree_.path_of(record));
}

NodeIndex RemovalMarks::mark_at(NodeIndex mirror) const {
  return expiries_.record_at(expiries_.below(mirror, mark_name));
}

bool RemovalMarks::is_marked(NodeIndex mirror) const {
  const NodeIndex record = mark_at(mirror);
  return is_mark(record) && tree_.node(record).live > 0;
}

bool RemovalMarks::can_keep(NodeIndex mirror) const {
  const std::int64_t until = expiries_.until(expiries_.record_at(mirror));
  return until != Lifetime::endless && until > expiries_.now() &&
         tree_.depth_of(mirror) + mark_depth <= limits::path_depth_max;
}

NodeIndex RemovalMarks::mirror_of(NodeIndex index) const {
  if (index == NodeTree::root) return expiries_.timetable();
  const Node& node = tree_.node(index);
  if (tree_.parent_type(node) != Type::map) return no_node;
  return expiries_.below(mirror_of(node.parent), node.key);
}

bool RemovalMarks::is_vacant(NodeIndex mirror) const {
  return expiries_.named(expiries_.mirrored_path(mirror)).empty();
}

Status RemovalMarks::mark(NodeIndex mirror) {
  const Lifetime lifetime{.since = expiries_.now(),
                          .original_since = expiries_.until(expiries_.record_at(mirror))};
  return MapRef(&store_, tree_.ref(mirror))
      .map(mark_name)
      .reg("", expiry_record_type)
      .set(lifetime.encoded());
}

Status RemovalMarks::drop(NodeIndex mirror) {
  const NodeIndex expiry = expiries_.record_at(mirror);
  if (expiries_.until(expiry) != Lifetime::endless && is_vacant(mirror)) {
    REJOIN_TRY(remove_cells(store_, expiry));
  }
  return remove_cells(store_, mark_at(mirror));
}

Status RemovalMarks::drop_before_write(NodeIndex index) {
  for (; index != NodeTree::root && tree_.node(index).live == 0; index = tree_.node(index).parent) {
    const NodeIndex mirror = mirror_of(index);
    if (expiries_.until(expiries_.record_at(mirror)) == Lifetime::endless) continue;
    if (is_marked(mirror) && is_vacant(mirror)) REJOIN_TRY(drop(mirror));
  }
  return {};
}

}  // namespace rejoin
