// An order-statistic index of the children of a cell, by score and key.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "index/score_index.h"
#include "rejoin/crdt/types/sorted_set.h"
#include "store/store.h"
#include "values/function_ref.h"

namespace rejoin {

// The children of anything but a sorted set have the score 0.
class RankIndex : public Memo {
 public:
  RankIndex();
  ~RankIndex() override;

  // Calls `use` with the up-to-date index of the view's children of one type. Readers may call it
  // concurrently. Only large containers keep their index between calls.
  static void read(const View& view, Type child_type, FunctionRef<void(const RankIndex&)> use);

  std::size_t size() const;
  std::size_t lower_bound(const ScoredMember& place) const;
  std::size_t lower_bound(double score) const;
  std::size_t upper_bound(double score) const;
  std::vector<ScoredMember> range(std::size_t first, std::size_t last) const;

 private:
  struct Members;
  bool is_costly() const override { return true; }
  void update(const Store& store, NodeIndex container, Type child_type);
  void update_in_memory(const Store& store, NodeIndex container);
  void update_stored(const Store& store, NodeIndex container);
  void insert(const Store& store, NodeIndex child);

  std::unique_ptr<Members> members_;
  Type child_type_ = Type::element;
  ScoreIndex* stored_ = nullptr;  // it answers instead, for a sorted set that exceeds memory
  NodeIndex set_ = no_node;
};

// Returns what `use` returns for that index.
template <class Use>
auto read_ranks(const View& view, Type child_type, Use use) {
  decltype(use(std::declval<const RankIndex&>())) result{};
  RankIndex::read(view, child_type, [&](const RankIndex& index) { result = use(index); });
  return result;
}

// The order of a sorted set.
bool is_ranked_before(const ScoredMember& a, const ScoredMember& b);

}  // namespace rejoin
