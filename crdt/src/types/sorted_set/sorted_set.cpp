#include "rejoin/crdt/types/sorted_set.h"

#include <cmath>

#include "cells/key_limit.h"
#include "nodes/scores.h"
#include "types/check.h"
#include "types/sorted_set/rank_index.h"

namespace rejoin {

namespace {

Error not_a_score(const Store& store, NodeIndex set) {
  return make_error(ErrorCode::invalid_argument, "the score would not be a number (NaN)",
                    store.tree.path_of(set).to_string());
}

// Returns the register for the member's assigned score, if the member may be written.
Result<NodeIndex> writable_assignment(Store& store, NodeIndex set, const Value& member) {
  if (Status valid = check_value(member, key_bytes_max_below(Type::sorted_set), store, set);
      !valid) {
    return valid.error();
  }
  const NodeIndex cell = store.tree.find_or_create_child(set, Type::counter, member);
  const NodeIndex assignment = store.tree.find_or_create_child(cell, Type::reg, Value(set_to));
  if (Status fits = store.writes.check_writable(assignment); !fits) return fits.error();
  return assignment;
}

void assign_score(Store& store, NodeIndex assignment, double score) {
  store.writes.counter_reset(store.tree.node(assignment).parent);
  store.writes.put(assignment, Value(score));
}

}  // namespace

std::optional<double> SortedSetView::score(const Value& member) const {
  const NodeIndex set = index();
  if (set == no_node) return std::nullopt;
  const NodeIndex cell = store_->tree.find_child(set, Type::counter, member);
  if (cell == no_node || store_->tree.node(cell).live == 0) return std::nullopt;
  return score_of(store_->tree, store_->writers, cell);
}

std::size_t SortedSetView::size() const {
  return read_ranks(*this, Type::counter, [](const RankIndex& ranks) { return ranks.size(); });
}

std::optional<std::size_t> SortedSetView::rank(const Value& member) const {
  const std::optional<double> found = score(member);
  return found ? std::optional(lower_bound(ScoredMember{member, *found})) : std::nullopt;
}

std::vector<ScoredMember> SortedSetView::range(std::size_t first, std::size_t last) const {
  return read_ranks(*this, Type::counter,
                    [&](const RankIndex& ranks) { return ranks.range(first, last); });
}

std::size_t SortedSetView::lower_bound(double score) const {
  return read_ranks(*this, Type::counter,
                    [&](const RankIndex& ranks) { return ranks.lower_bound(score); });
}

std::size_t SortedSetView::upper_bound(double score) const {
  return read_ranks(*this, Type::counter,
                    [&](const RankIndex& ranks) { return ranks.upper_bound(score); });
}

std::size_t SortedSetView::lower_bound(const ScoredMember& place) const {
  return read_ranks(*this, Type::counter,
                    [&](const RankIndex& ranks) { return ranks.lower_bound(place); });
}

Status SortedSetRef::set(const Value& member, double score) {
  const Result<NodeIndex> set = writable();
  if (!set) return set.error();
  if (std::isnan(score)) return not_a_score(*store_, *set);
  const Result<NodeIndex> assignment = writable_assignment(*store_, *set, member);
  if (!assignment) return assignment.error();
  assign_score(*store_, *assignment, score);
  return {};
}

Result<double> SortedSetRef::increment(const Value& member, double amount) {
  const Result<NodeIndex> set = writable();
  if (!set) return set.error();
  const double before = score(member).value_or(0);
  const double after = before + amount;
  if (std::isnan(after)) return not_a_score(*store_, *set);
  const Result<NodeIndex> assignment = writable_assignment(*store_, *set, member);
  if (!assignment) return assignment.error();
  const NodeIndex cell = store_->tree.node(*assignment).parent;
  // A total that starts at the current score rounds exactly as a single double would.
  if (std::isinf(after) || !store_->writes.score_add(cell, amount, before)) {
    assign_score(*store_, *assignment, after);
  }
  return score_of(store_->tree, store_->writers, cell);
}

Status SortedSetRef::remove(const Value& member) {
  if (!score(member)) return {};
  const Result<NodeIndex> set = writable();
  if (!set) return set.error();
  const NodeIndex cell = store_->tree.find_child(*set, Type::counter, member);
  return CounterRef(store_, store_->tree.ref(cell)).reset();
}

}  // namespace rejoin
