#include "types/sorted_set/rank_index.h"

#include <algorithm>
#include <boost/multi_index/hashed_index.hpp>
#include <boost/multi_index/identity.hpp>
#include <boost/multi_index/member.hpp>
#include <boost/multi_index/ranked_index.hpp>
#include <boost/multi_index_container.hpp>

#include "nodes/scores.h"
#include "types/view_access.h"

namespace rejoin {

namespace {

// The index takes about as much as the cells do.
std::size_t memory_for(const Node& container) { return 2 * node_overhead_bytes * container.live; }

// A scan also visits tombstones, and the set of a job queue consists of little else.
bool is_costly_to_scan(const NodeTree& tree, NodeIndex container) {
  constexpr std::uint32_t unindexed_cells_max = 16;
  NodeIndex child = tree.node(container).first_child;
  for (std::uint32_t i = 0; i < unindexed_cells_max && child != no_node; ++i) {
    child = tree.node(child).next_sibling;
  }
  return child != no_node || tree.node(container).live > unindexed_cells_max;
}

}  // namespace

bool is_ranked_before(const ScoredMember& a, const ScoredMember& b) {
  if (a.score != b.score) return a.score < b.score;
  const auto has_contents = [](const Value& value) {
    return value.is_string() || value.is_bytes();
  };
  if (has_contents(a.member) && has_contents(b.member)) {
    const int order = a.member.contents().compare(b.member.contents());
    if (order != 0) return order < 0;
  }
  return a.member < b.member;
}

struct RankIndex::Members {
  struct Order {
    bool operator()(const ScoredMember& a, const ScoredMember& b) const {
      return is_ranked_before(a, b);
    }
    bool operator()(const ScoredMember& a, double score) const { return a.score < score; }
    bool operator()(double score, const ScoredMember& b) const { return score < b.score; }
  };
  struct Hash {
    std::size_t operator()(const Value& key) const { return place_hash(0, {Type::element, key}); }
  };
  boost::multi_index_container<
      ScoredMember,
      boost::multi_index::indexed_by<
          boost::multi_index::ranked_unique<boost::multi_index::identity<ScoredMember>, Order>,
          boost::multi_index::hashed_unique<
              boost::multi_index::member<ScoredMember, Value, &ScoredMember::member>, Hash>>>
      ranked;
};

RankIndex::RankIndex() : members_(std::make_unique<Members>()) {}
RankIndex::~RankIndex() = default;

void RankIndex::read(const View& view, Type child_type, FunctionRef<void(const RankIndex&)> use) {
  const NodeIndex container = ViewAccess::node(view);
  if (container == no_node) return use(RankIndex());
  Store& store = *ViewAccess::store(view);
  store.exclude_readers();  // a reader must not wait for that while it holds the memos
  const auto update_and_use = [&](RankIndex& index) {
    index.update(store, container, child_type);
    use(index);
  };
  if (is_costly_to_scan(store.tree, container) &&
      store.memos.share<RankIndex>(container, update_and_use)) {
    return;
  }
  RankIndex temporary;
  update_and_use(temporary);
}

void RankIndex::update(const Store& store, NodeIndex container, Type child_type) {
  if (std::exchange(child_type_, child_type) != child_type) begin_anew();
  const Node& node = store.tree.node(container);
  const bool can_be_stored =
      node.partial && node.type == Type::sorted_set && child_type == Type::counter;
  if (!can_be_stored) return update_in_memory(store, container);
  const CellCache& cache = store.pager->cache();
  if (memory_for(node) <= cache.bytes_max && !store.pager->scores().has_read(container)) {
    const Status loaded = catch_load_error([&] { update_in_memory(store, container); });
    if (loaded) return;
    if (loaded.error().code != ErrorCode::limit_exceeded) throw LoadError(loaded.error());
  }
  update_stored(store, container);
}

void RankIndex::update_stored(const Store& store, NodeIndex container) {
  if (std::exchange(stored_, &store.pager->scores()) == nullptr) begin_anew();
  set_ = container;
  std::vector<Step> changed;
  if (!take_changed(changed)) {
    members_ = std::make_unique<Members>();
    store.tree.for_each_resident_child(container, [&](NodeIndex child) { stored_->update(child); });
  }
  for (const Step& step : changed) {
    const NodeIndex child = store.tree.find_resident_child(container, step.type, step.key);
    if (child != no_node) stored_->update(child);
  }
}

void RankIndex::update_in_memory(const Store& store, NodeIndex container) {
  if (std::exchange(stored_, nullptr) != nullptr) begin_anew();
  std::vector<Step> changed;
  try {
    if (!take_changed(changed)) {
      members_->ranked.clear();
      const Node& node = store.tree.node(container);
      if (node.partial && memory_for(node) > store.pager->cache().load_bytes_max)
        throw LoadError(too_much_to_load(store.pager->cache().load_bytes_max));
      store.tree.for_each_child(container, [&](NodeIndex child) { insert(store, child); });
    }
    for (const Step& step : changed) {
      if (step.type != child_type_) continue;
      members_->ranked.get<1>().erase(step.key);
      insert(store, store.tree.find_child(container, step.type, step.key));
    }
  } catch (...) {  // an evicted child could not be loaded
    begin_anew();
    throw;
  }
}

void RankIndex::insert(const Store& store, NodeIndex child) {
  if (child == no_node) return;
  const Node& node = store.tree.node(child);
  if (node.type != child_type_ || node.live == 0) return;
  const double score =
      is_scored_member(store.tree, child) ? score_of(store.tree, store.writers, child) : 0;
  members_->ranked.insert({node.key, score});
}

std::size_t RankIndex::size() const {
  return stored_ ? stored_->size(set_) : members_->ranked.size();
}

std::size_t RankIndex::lower_bound(const ScoredMember& place) const {
  return stored_ ? stored_->rank(set_, place) : members_->ranked.lower_bound_rank(place);
}

std::size_t RankIndex::lower_bound(double score) const {
  return stored_ ? stored_->rank(set_, score, false) : members_->ranked.lower_bound_rank(score);
}

std::size_t RankIndex::upper_bound(double score) const {
  return stored_ ? stored_->rank(set_, score, true) : members_->ranked.upper_bound_rank(score);
}

std::vector<ScoredMember> RankIndex::range(std::size_t first, std::size_t last) const {
  if (stored_) return stored_->range(set_, first, last);
  last = std::min(last, size());
  if (first >= last) return {};
  std::vector<ScoredMember> members;
  members.reserve(last - first);
  std::copy_n(members_->ranked.nth(first), last - first, std::back_inserter(members));
  return members;
}

}  // namespace rejoin
