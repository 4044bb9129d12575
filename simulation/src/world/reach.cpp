// Rights of bounded counters must not end with a replica id: some node can always use them.
#include <algorithm>
#include <functional>

#include "world/healing.h"

namespace rejoin::simulation {

namespace {

void for_each_bounded_counter(const MapView& map,
                              const std::function<void(const BoundedCounterView&)>& visit) {
  for (const Child& child : map.children()) {
    if (child.type == Type::bounded_counter) visit(map.bounded_counter(child.name));
    if (child.type == Type::map) for_each_bounded_counter(map.map(child.name), visit);
  }
}

}  // namespace

// Who holds rights that no node may use, now that all agree and are heard; empty when there is
// nobody. What was held on a disk that is lost, or by a node that left, went with it: nobody knows
// how much of it was used. Nor does anybody of two nodes that ran on copies of one disk.
std::string Healing::rights_out_of_reach() const {
  std::string found;
  std::vector<std::pair<Host*, std::string>> owners;
  for (const auto& space : world_.services().spaces) {
    if (!space.durable) continue;
    const auto look = [&](const BoundedCounterView& counter) {
      for (const RightsHolder& holder : counter.holders()) {
        const auto writer = world_.writers().find(holder.replica);
        if (writer == world_.writers().end() || members_.has_left(writer->second.host))
          continue;
        if (clones_.was_copied(writer->second.host)) continue;
        Host& host = *world_.hosts()[writer->second.host];
        // A node that has lost its claim continues the lineage until a peer shows it that claim.
        const bool is_lineage_lost = std::ranges::any_of(world_.writers(), [&](const auto& other) {
          return other.second.host == host.index() &&
                 other.second.disks_lost != host.disks_lost() &&
                 other.first.is_kin_of(holder.replica);
        });
        if (is_lineage_lost) continue;
        if (host.document(space.name).owns(holder.replica)) continue;
        owners.emplace_back(&host, space.name);
        found = std::to_string(holder.rights) + " rights at " + counter.path().to_string() +
                " in " + space.name + " belong to " + holder.replica.short_name() +
                ", a former replica ID of " + host.name() + " that it can no longer use";
      }
    };
    for_each_bounded_counter(world_.all_hosts()[0]->document(space.name).root(), look);
  }
  // A space that was dormant at a restart inherits when it is used.
  for (const auto& [host, space] : owners) host->wake(space);
  return found;
}

}  // namespace rejoin::simulation
