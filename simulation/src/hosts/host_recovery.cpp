// What a host's disk gives back, judged by what it had acknowledged.
#include <algorithm>

#include "hosts/host.h"

namespace rejoin::simulation {

// A process that was restarted holds what its disk had acknowledged, and at most the batch that was
// under way when it died. A disk that lied, or is damaged, may have lost more. That damage shows,
// in an error or in doubt; a lie need not.
bool Host::judge(Result<std::vector<node::StoredSpace>>& stored, bool lied) {
  const bool damaged = disk_->damaged();
  const auto betrayed = [&](const std::string& how) {
    ++disk_betrayals_;
    services_.observer.count(how, 1);
    last_time_on_disk_ = HybridTime();
    trace("betrayed " + name() + ": " + how);
    mark(Recording::MarkKind::disk, how);
  };
  if (!stored.ok()) {
    if (stored.error().code != ErrorCode::corrupt || !(lied || damaged)) {
      services_.observer.broken(Promise::durability, name() + " cannot load its own store: " +
                                                         stored.error().to_string());
      return false;
    }
    betrayed("stores set aside");
    disk_->wipe();
    ++disks_lost_;
    for (auto& [space_name, space] : spaces_) space.on_disk = Clock();
    return true;
  }
  std::map<std::string, const node::StoredSpace*> by_name;
  for (const auto& space : *stored) by_name[space.name] = &space;
  const auto clock_of = [&](const std::string& space) {
    const auto found = by_name.find(space);
    return found == by_name.end() ? Clock() : found->second->document.clock_with_retired();
  };
  const auto holds = [&](const auto& expected) {
    return std::ranges::all_of(declared_, [&](const Workload::Space& space) {
      return !space.durable || clock_of(space.name) == expected(space.name);
    });
  };
  if (holds([&](const std::string& space) { return spaces_.at(space).on_disk; })) {
    return false;
  }
  if (unacknowledged_ &&
      holds([&](const std::string& space) { return unacknowledged_->clocks.at(space); })) {
    note_durable(*unacknowledged_);
    keeps_unacknowledged_ = true;
    return false;
  }
  const bool doubted = std::ranges::all_of(
      *stored, [](const node::StoredSpace& space) { return space.last_writes_uncertain; });
  bool forgets_itself = false;
  for (const auto& space : declared_) {
    if (!space.durable) continue;
    SpaceView& view = spaces_.at(space.name);
    const Clock found = clock_of(space.name);
    if (!lied && !(damaged && doubted)) {
      if (found == view.on_disk) continue;
      services_.observer.broken(Promise::durability, name() + " restarted with " +
                                                         found.to_string() + " in " + space.name +
                                                         ", but its disk had acknowledged " +
                                                         view.on_disk.to_string());
      return false;
    }
    const auto kept = by_name.find(space.name);
    view.on_disk = found;
    // Where the id is lost, too, it cannot know any more what it wrote under that.
    forgets_itself |= kept == by_name.end() || !kept->second->replica.is_kin_of(view.writer);
    // A node that has lost its own claim on its escrow rights takes it for a clone's. An earlier
    // process may have written that claim.
    if (space.name != node::members_space) continue;
    for (const auto& [writer, last] : view.ever_on_disk) {
      forgets_itself |= writer.is_kin_of(view.writer) && last > found.get(writer);
    }
  }
  if (forgets_itself) ++disks_lost_;
  betrayed(doubted ? "acknowledged writes lost in doubt" : "acknowledged writes lost unnoticed");
  return false;
}

}  // namespace rejoin::simulation
