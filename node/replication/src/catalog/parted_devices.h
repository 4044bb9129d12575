// Counts the writes that disconnected devices lack, in the spaces that were awake when they left.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "replica/replica.h"

namespace rejoin::node {

// The writes of a replica that `applied` does not include.
inline std::uint64_t writes_beyond(const Replica& replica, const KeptClock& applied) {
  std::uint64_t count = 0;
  for (const auto& [writer, last] : replica.clock()) {
    count += last - std::min(last, applied.get(writer));
  }
  return count;
}

class PartedDevices {
 public:
  void forget(const std::string& device) {
    const auto parted = by_device_.extract(device);
    if (!parted) return;
    for (const Share& share : parted.mapped()) {
      if (share.space != nullptr) by_space_[share.space].erase(device);
    }
  }
  void add(const std::string& device, const Replica& space, const KeptClock& applied) {
    std::vector<Share>& shares = by_device_[device];
    by_space_[&space][device] = shares.size();
    shares.push_back({&space, applied});
  }
  // The count for a space stops when that leaves memory.
  void note_closed(const Replica& space) {
    const auto devices = by_space_.extract(&space);
    if (!devices) return;
    for (const auto& [device, index] : devices.mapped()) {
      Share& share = by_device_[device][index];
      share = {.space = nullptr, .applied = {}, .last_lag = share.lag()};
    }
  }
  std::uint64_t lag_of(const std::string& device) const {
    std::uint64_t lag = 0;
    if (const auto parted = by_device_.find(device); parted != by_device_.end()) {
      for (const Share& share : parted->second) lag += share.lag();
    }
    return lag;
  }

 private:
  struct Share {
    const Replica* space;
    KeptClock applied;
    std::uint64_t last_lag = 0;

    std::uint64_t lag() const { return space ? writes_beyond(*space, applied) : last_lag; }
  };

  std::map<std::string, std::vector<Share>> by_device_;
  std::map<const Replica*, std::map<std::string, std::size_t>> by_space_;  // looked up only
};

}  // namespace rejoin::node
