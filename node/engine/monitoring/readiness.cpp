#include "engine/monitoring/readiness.h"

#include <set>

#include "engine/shown_spaces.h"

namespace rejoin::node {

bool Readiness::has_caught_up(const Core& core, const Discovery& discovery, Now now) {
  const bool is_searching = now.monotonic - started_at_ < peer_search_time_max;
  const std::set<std::string> leaves = leaves_of(core);
  if (core.is_comparing_spaces()) return false;
  std::erase_if(goals_, [&](const auto& goal) { return !core.is_awake(goal.first); });
  bool has_peer = false;
  bool is_behind = false;
  for (const std::string& space : shown_awake_spaces(core)) {
    const CatchUpGoals::Progress progress =
        goals_[space].check(core, discovery, leaves, space, CatchUpGoals::Peers::all, now);
    has_peer |= progress.has_peer;
    is_behind |=
        progress.is_behind || progress.lacks_report || (is_searching && progress.misses_found_peer);
  }
  if (has_peer) return !is_behind;
  return !is_searching || has_found_no_peer(discovery);
}

bool Readiness::has_joined(const Core& core, const Discovery& discovery, Now now) {
  const std::lock_guard guard(mutex_);
  if (!has_joined_ && has_caught_up(core, discovery, now)) {
    has_joined_ = true;
    goals_.clear();
  }
  return has_joined_;
}

bool Readiness::is_ready(const Core& core, const Discovery& discovery, Now now) {
  return has_joined(core, discovery, now) && !is_stopping_;
}

}  // namespace rejoin::node
