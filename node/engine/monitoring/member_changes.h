// Who came and went lately, as this node saw it: for somebody who looks only afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "core/core.h"
#include "rejoin/node/node_handle.h"

namespace rejoin::node {

// Thread-safe. In memory: it begins with the process.
class MemberChanges {
 public:
  using Change = MemberChange;
  static constexpr std::size_t kept_max = 100;

  // Those who are members at the start have not joined. Nothing is noted before this.
  void begin(const Core& core);
  // Any notice of that core.
  void note(const Core& core, const Notice& notice, std::uint64_t time_ms);
  // The newest first.
  std::vector<Change> last() const;

 private:
  void add(Change change);

  mutable std::mutex mutex_;
  bool has_begun_ = false;
  std::set<std::string> members_;  // but for this node
  std::deque<Change> changes_;
};

}  // namespace rejoin::node
