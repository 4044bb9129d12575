// Random writes to sorted sets.
#include "workload/random_writes.h"

namespace rejoin::simulation {

Status RandomWrites::write_sorted_set(MapRef map, LeafIndex index, std::vector<Op>& ops) {
  // Most writes meet at a few members. The others make the set large enough to keep an index.
  constexpr std::int64_t contended_members = 3;
  constexpr std::int64_t all_members = 40;
  constexpr std::uint64_t batch_max = 30;
  Random& random = cluster_->random();
  SortedSetRef set = map.sorted_set(keys_->leaves()[index].name);
  const bool is_batch = random.chance(percent(15));
  for (std::uint64_t left = is_batch ? random.between(2, batch_max) : 1; left > 0; --left) {
    const Value member(random.between_signed(1, is_batch ? all_members : contended_members));
    const std::int64_t quarters = random.between_signed(-20, 40);
    const double score = score_quarter * static_cast<double>(quarters);
    Op::Kind kind = Op::Kind::score_remove;
    Status written;
    if (random.chance(percent(20))) {
      written = set.remove(member);
    } else if (random.chance(percent(40))) {
      kind = Op::Kind::score_set;
      written = set.set(member, score);
    } else {
      kind = Op::Kind::score_add;
      if (const Result<double> sum = set.increment(member, score); !sum) written = sum.error();
    }
    if (!written) return written;
    cluster_->count("sorted set writes");
    ops.push_back(Op{kind, index, quarters, member, {}, 0, 0});
  }
  return {};
}

}  // namespace rejoin::simulation
