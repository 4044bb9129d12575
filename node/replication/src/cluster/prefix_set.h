// A few prefixes that cover any number of names.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <string>
#include <string_view>

namespace rejoin::node {

// No prefix starts with another, and each ends between two UTF-8 characters.
class PrefixSet {
 public:
  static constexpr std::size_t size_max = 16;

  const std::set<std::string>& prefixes() const { return prefixes_; }

  bool covers(const std::string& name) const {
    const auto after = prefixes_.upper_bound(name);
    return after != prefixes_.begin() && name.starts_with(*std::prev(after));
  }

  // Returns whether the set changed. When it is full, the two most similar prefixes are merged.
  bool add(const std::string& name) {
    if (covers(name)) return false;
    insert(name);
    if (prefixes_.size() <= size_max) return true;
    std::string_view longest;
    for (auto at = std::next(prefixes_.begin()); at != prefixes_.end(); ++at) {
      const std::string_view shared = common_prefix(*at, *std::prev(at));
      if (shared.size() > longest.size()) longest = shared;
    }
    insert(std::string(longest));
    return true;
  }

 private:
  static std::string_view common_prefix(std::string_view a, std::string_view b) {
    auto size = static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
    const auto is_continuation = [](char byte) { return (byte & 0xC0) == 0x80; };
    while (size > 0 && size < a.size() && is_continuation(a[size])) --size;
    return a.substr(0, size);
  }

  void insert(const std::string& prefix) {
    std::erase_if(prefixes_, [&](const std::string& one) { return one.starts_with(prefix); });
    prefixes_.insert(prefix);
  }

  std::set<std::string> prefixes_;
};

}  // namespace rejoin::node
