// Single writes of the built-in workload, drawn over all types, each with what the oracle is told.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "check/key_space.h"
#include "check/oracle.h"
#include "rejoin/simulation/workload.h"

namespace rejoin::simulation {

class RandomWrites {
 public:
  struct Where {
    NodeIndex node;
    const std::string& space;
  };

  RandomWrites(const WorkloadOptions& options, Cluster& cluster, const KeySpace& keys,
               std::uint64_t value_bytes_max)
      : options_(options), cluster_(&cluster), keys_(&keys), value_bytes_max_(value_bytes_max) {}

  // Adds to `ops` what it wrote.
  Status write_one(const Where& where, Transaction& transaction, std::vector<Op>& ops);
  // For values that occur once.
  std::int64_t next_number() { return next_number_++; }

 private:
  Status remove_something(Transaction& transaction, std::vector<Op>& ops);
  Status write_leaf(const Where& where, MapRef map, LeafIndex index, std::vector<Op>& ops);
  Status write_list(MapRef map, LeafIndex index, std::vector<Op>& ops);
  Status write_text(MapRef map, LeafIndex index, std::vector<Op>& ops);
  Status write_log(MapRef map, LeafIndex index, std::vector<Op>& ops);
  // Inserts into, or removes from, a list or text that shows these.
  template <class Insert, class Remove>
  Status write_elements(const std::vector<std::int64_t>& elements, LeafIndex index,
                        std::vector<Op>& ops, Insert insert, Remove remove);
  Status write_bounded_counter(const Where& where, MapRef map, LeafIndex index,
                               std::vector<Op>& ops);
  Status write_tree(const Where& where, MapRef map, LeafIndex index, std::vector<Op>& ops);
  Status write_sorted_set(MapRef map, LeafIndex index, std::vector<Op>& ops);
  Status write_mixed(Transaction& transaction, MapRef map, LeafIndex index, std::vector<Op>& ops);
  Status write_pair(Transaction& transaction, std::vector<Op>& ops);
  Value some_value();
  Value some_number();

  const WorkloadOptions& options_;
  Cluster* cluster_;
  const KeySpace* keys_;
  std::uint64_t value_bytes_max_;
  std::int64_t next_number_ = 1;
};

}  // namespace rejoin::simulation
