#include "engine/spaces/space_table.h"

#include <utility>

namespace rejoin::node {

SpaceTable::Entry SpaceTable::find(std::string_view name) const {
  Shard& shard = shard_of(name);
  const std::lock_guard guard(shard.mutex);
  const auto found = shard.spaces.find(name);
  return found == shard.spaces.end() ? nullptr : found->second;
}

void SpaceTable::put(const Entry& space) {
  Shard& shard = shard_of(space->name());
  const std::lock_guard guard(shard.mutex);
  shard.spaces.erase(space->name());
  shard.spaces.emplace(space->name(), space);
}

void SpaceTable::erase(std::string_view name) {
  Shard& shard = shard_of(name);
  const std::lock_guard guard(shard.mutex);
  shard.spaces.erase(name);
}

std::set<std::string> SpaceTable::held_before(std::chrono::steady_clock::time_point time) const {
  std::set<std::string> names;
  for (Shard& shard : shards_) {
    const std::lock_guard guard(shard.mutex);
    for (const auto& [name, space] : shard.spaces) {
      if (const auto since = space->held_since(); since && *since < time) names.emplace(name);
    }
  }
  return names;
}

void SpaceTable::note_changed(const Entry& space) {
  if (space->is_listed) return;
  const std::lock_guard guard(changed_mutex_);
  if (!space->is_listed.exchange(true)) changed_.push_back(space);
}

std::vector<SpaceTable::Entry> SpaceTable::take_changed() {
  const std::lock_guard guard(changed_mutex_);
  for (const Entry& space : changed_) space->is_listed = false;
  return std::exchange(changed_, {});
}

}  // namespace rejoin::node
