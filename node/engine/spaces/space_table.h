// The spaces that are lent, and those among them with commits or loads that the core has not seen.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/spaces/shared_space.h"

namespace rejoin::node {

// Thread-safe. Threads that use different spaces rarely share a cache line of it.
class SpaceTable {
 public:
  using Entry = std::shared_ptr<SharedSpace>;

  Entry find(std::string_view name) const;  // null if it is not lent
  void put(const Entry& space);             // replaces one of that name
  void erase(std::string_view name);

  // The spaces that callers entered before `time`, and that none has left since.
  std::set<std::string> held_before(std::chrono::steady_clock::time_point time) const;

  void note_changed(const Entry& space);
  std::vector<Entry> take_changed();

 private:
  static constexpr std::size_t cache_line_bytes = 64;
  struct alignas(cache_line_bytes) Shard {
    std::mutex mutex;
    std::unordered_map<std::string_view, Entry> spaces;  // the keys belong to the entries
  };
  Shard& shard_of(std::string_view name) const {
    return shards_[std::hash<std::string_view>()(name) % shards_.size()];
  }

  mutable std::array<Shard, 61> shards_;
  std::mutex changed_mutex_;
  std::vector<Entry> changed_;
};

}  // namespace rejoin::node
