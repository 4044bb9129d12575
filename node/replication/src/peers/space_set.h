// Positions of spaces (transport::SpaceRange), and sums over sets of them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "rejoin/crdt/hash.h"
#include "wire/message.h"

namespace rejoin::node {

using transport::SpaceRange;

inline std::uint64_t position_of(std::string_view space) { return hash_bytes(space).high; }

// A bucket is a range of this depth.
inline constexpr std::uint8_t bucket_depth = 3;
inline constexpr std::size_t bucket_count = std::size_t{1} << (4 * bucket_depth);
inline std::size_t bucket_of(std::uint64_t position) { return position >> (64 - 4 * bucket_depth); }

// The contribution of some spaces to a transport::Summary.
struct SpaceSum {
  StateHash hash;
  std::uint64_t count = 0;

  SpaceSum& operator+=(const SpaceSum& other) {
    hash += other.hash;
    count += other.count;
    return *this;
  }
  SpaceSum& operator-=(const SpaceSum& other) {
    hash -= other.hash;
    count -= other.count;
    return *this;
  }
};

// A set of spaces that do not change, in 24 bytes each.
class SpaceSet {
 public:
  struct Entry {
    std::uint64_t position = 0;
    StateHash part;  // of the summary; it depends on the name

    friend bool operator==(const Entry&, const Entry&) = default;
  };

  const SpaceSum& sum() const { return sum_; }

  bool contains(const Entry& entry) const {
    const auto bucket = buckets_.find(bucket_of(entry.position));
    return bucket != buckets_.end() && std::ranges::count(bucket->second, entry) > 0;
  }
  void insert(const Entry& entry) {
    if (contains(entry)) return;
    buckets_[bucket_of(entry.position)].push_back(entry);
    sum_ += {entry.part, 1};
  }
  // Returns whether it was in the set.
  bool erase(const Entry& entry) {
    const auto bucket = buckets_.find(bucket_of(entry.position));
    if (bucket == buckets_.end() || std::erase(bucket->second, entry) == 0) return false;
    if (bucket->second.empty()) buckets_.erase(bucket);
    sum_ -= {entry.part, 1};
    return true;
  }

  template <class Visit>
  void for_each(const SpaceRange& range, const Visit& visit) const {
    const auto end = buckets_.upper_bound(bucket_of(range.last()));
    for (auto bucket = buckets_.lower_bound(bucket_of(range.first)); bucket != end; ++bucket) {
      for (const Entry& entry : bucket->second) {
        if (range.first <= entry.position && entry.position <= range.last()) visit(entry);
      }
    }
  }

 private:
  std::map<std::size_t, std::vector<Entry>> buckets_;
  SpaceSum sum_;
};

}  // namespace rejoin::node
