// Limits how often each of a bounded number of named actions happens.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "common/micros.h"

namespace rejoin::node {

class RateLimiter {
 public:
  explicit RateLimiter(std::size_t names_max = 1024) : names_max_(names_max) {}

  // Returns true at most once per `interval` for a name, and false while all names are in use.
  bool allow(const std::string& name, Micros now, Micros interval) {
    if (blocked_until_.size() >= names_max_) {
      std::erase_if(blocked_until_, [&](const auto& entry) { return entry.second <= now; });
    }
    const auto found = blocked_until_.find(name);
    if (found == blocked_until_.end() ? blocked_until_.size() >= names_max_ : found->second > now) {
      return false;
    }
    blocked_until_[name] = now + interval;
    return true;
  }

 private:
  std::size_t names_max_;
  std::map<std::string, Micros> blocked_until_;
};

}  // namespace rejoin::node
