#include "rejoin/crdt/types/key_order.h"

#include <utility>

#include "types/sorted_set/rank_index.h"

namespace rejoin {

std::size_t KeyOrder::size() const {
  return read_ranks(view_, child_type_, [](const RankIndex& index) { return index.size(); });
}

std::size_t KeyOrder::lower_bound(const Value& key) const {
  return read_ranks(view_, child_type_, [&](const RankIndex& index) {
    return index.lower_bound(ScoredMember{key, 0});
  });
}

std::vector<Value> KeyOrder::range(std::size_t first, std::size_t last) const {
  std::vector<Value> keys;
  RankIndex::read(view_, child_type_, [&](const RankIndex& index) {
    for (ScoredMember& one : index.range(first, last)) keys.push_back(std::move(one.member));
  });
  return keys;
}

}  // namespace rejoin
