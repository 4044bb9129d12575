#include "types/text/mark_index.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "cells/mark_codec.h"

namespace rejoin {

std::optional<MarkBound> bound_of(const Store& store, const TextSequence& text,
                                  const Cursor& cursor) {
  const bool left = cursor.sticks == Sticks::left;
  if (cursor.element.sequence == 0) {
    if (left) return MarkBound{0, 0, true};
    return MarkBound{std::numeric_limits<std::size_t>::max(), text.live_count()};
  }
  const auto found = text.standing(store.writers.to_element(cursor.element));
  if (!found) return std::nullopt;
  return MarkBound{2 * found->rank + (left ? 2 : 1),
                   found->live_before + (left && found->live ? 1 : 0), left, left && !found->live};
}

bool MarkIndex::ByBound::operator()(const Placed* a, const Placed* b) const {
  const std::size_t left = index->bound(a->*end).order;
  const std::size_t right = index->bound(b->*end).order;
  return left != right ? left < right : a->cell < b->cell;
}

bool MarkIndex::ByBound::operator()(const Placed* a, AtIndex b) const {
  return index->bound(a->*end).index < b.index;
}

bool MarkIndex::ByBound::operator()(const Placed* a, AtOrder b) const {
  return index->bound(a->*end).order < b.order;
}

// ---- Bringing up to date ----

const MarkIndex* MarkIndex::of(Store& store, NodeIndex text) {
  auto& index = store.writes.memo<MarkIndex>(text);
  index.update(store, text);
  return index.has_unplaced_ ? nullptr : &index;
}

void MarkIndex::update(Store& store, NodeIndex text) {
  store_ = &store;
  at_ = text;
  text_ = text_of(&store, text);
  if (has_unplaced_) begin_anew();
  empty_.clear();
  std::vector<Step> changed;
  if (!take_changed(changed)) {
    all_.clear();
    by_end_.clear();
    by_name_.clear();
    by_key_.clear();
    has_unplaced_ = false;
    store.tree.for_each_child(text, [&](NodeIndex cell) { read(store.tree.node(cell).key); });
    return;
  }
  for (const Step& step : changed) read(step.key);
}

void MarkIndex::read(const Value& key) {
  if (has_unplaced_) return;
  const MarkKey decoded = *decode_mark_key(key.as_bytes());
  const std::string name(decoded.name);
  if (const auto known = by_key_.find(key); known != by_key_.end()) {
    const Placed& mark = known->second;
    Named& named = by_name_.at(name);
    all_.erase(&mark);
    by_end_.erase(&mark);
    named.marks.erase(&mark);
    named.times.erase(named.times.find(mark.time));
    by_key_.erase(known);
  }
  const NodeIndex cell = store_->tree.find_child(at_, Type::element, key);
  if (cell == no_node) return;
  const auto& entries = std::get<Entries>(store_->tree.node(cell).cell);
  if (entries.empty()) return;
  if (text_ == nullptr || !bound_of(*store_, *text_, decoded.begin) ||
      !bound_of(*store_, *text_, decoded.end)) {
    has_unplaced_ = true;
    return;
  }
  std::uint64_t time = 0;
  for (const Entry& entry : entries) {
    time = std::max(time, decode_mark(entry.value.as_bytes())->time.value);
  }
  const Placed& mark =
      by_key_.emplace(key, Placed{cell, decoded.begin, decoded.end, time}).first->second;
  Named& named = by_name_.try_emplace(name, Named{Marks(ByBound{this}), {}}).first->second;
  all_.insert(&mark);
  by_end_.insert(&mark);
  named.marks.insert(&mark);
  named.times.insert(time);
  if (covers_nothing(mark)) empty_.push_back(cell);
}

// ---- Reading ----

std::vector<NodeIndex> MarkIndex::empty(std::size_t at) const {
  std::vector<NodeIndex> cells = empty_;
  // What was removed at one place leaves nothing but of marks that begin there.
  auto mark = all_.lower_bound(AtIndex{at});
  for (; mark != all_.end() && bound((*mark)->begin).index == at; ++mark) {
    if (covers_nothing(**mark)) cells.push_back((*mark)->cell);
  }
  return cells;
}

std::vector<NodeIndex> MarkIndex::within(const std::string& name, const MarkBound& begin,
                                         const MarkBound& end) const {
  std::vector<NodeIndex> cells;
  const auto named = by_name_.find(name);
  if (named == by_name_.end()) return cells;
  const Marks& marks = named->second.marks;
  auto mark = marks.lower_bound(AtOrder{begin.order});
  for (; mark != marks.end() && bound((*mark)->begin).order <= end.order; ++mark) {
    if (bound((*mark)->end).order <= end.order) cells.push_back((*mark)->cell);
  }
  return cells;
}

bool MarkIndex::has_stranded_end(std::size_t at) const {
  for (const Marks* marks : {&all_, &by_end_}) {
    for (auto mark = marks->lower_bound(AtIndex{at}); mark != marks->end(); ++mark) {
      const MarkBound end = bound((*mark)->*marks->key_comp().end);
      if (end.index != at) break;
      if (end.is_stranded) return true;
    }
  }
  return false;
}

std::optional<std::uint64_t> MarkIndex::latest(const std::string& name) const {
  const auto named = by_name_.find(name);
  if (named == by_name_.end() || named->second.times.empty()) return std::nullopt;
  return *named->second.times.rbegin();
}

}  // namespace rejoin
