#include "world/member_changes.h"

#include <algorithm>

#include "hosts/growth.h"
#include "network/topology.h"
#include "timeline/streams.h"

namespace rejoin::simulation {

namespace {
constexpr Duration stopped_after_leave = std::chrono::seconds(2);
constexpr Duration taken_out_after = std::chrono::seconds(5);
constexpr Duration removal_check_interval = std::chrono::milliseconds(100);
}  // namespace

bool MemberChanges::are_found_out() const {
  const Scenario& scenario = world_.scenario();
  return !scenario.list_members || scenario.topology == Topology::overlay || scenario.turnover ||
         !scenario.joins.empty() || !scenario.leaves.empty();
}

bool MemberChanges::is_leaf(NodeIndex node) const {
  const std::size_t seeds = seeds_of(world_.scenario());
  return node >= seeds && node - seeds < world_.scenario().leaf_nodes;
}

bool MemberChanges::is_dialled_at_first(NodeIndex node) const {
  const Scenario& scenario = world_.scenario();
  if (orchestrator_.has_discovery()) return false;
  if (scenario.turnover) return node < seeds_of(scenario);
  return !joins_later(node) && !is_leaf(node);
}

bool MemberChanges::is_there(const std::string& member) const {
  const NodeIndex node = world_.node_index(member);
  return !has_left(node) && world_.hosts()[node]->member_name() == member;
}

bool MemberChanges::joins_later(NodeIndex node) const {
  return std::ranges::any_of(world_.scenario().joins, [&](const MemberChange& join) {
    return join.node == world_.scenario().nodes[node];
  });
}

void MemberChanges::schedule() {
  Random random = world_.root_random().fork(for_members);
  for (const auto& change : world_.scenario().joins) {
    world_.queue().at(random.draw(change.at),
                     [this, node = world_.services().index_of.at(change.node)] { join(node); });
  }
  for (const auto& change : world_.scenario().leaves) {
    world_.queue().at(random.draw(change.at),
                     [this, node = world_.services().index_of.at(change.node)] { leave(node); });
  }
  turnover_random_ = world_.root_random().fork(for_turnover);
  if (const auto& turnover = world_.scenario().turnover) {
    turn_over_after(turnover_random_.draw(turnover->every));
  }
}

void MemberChanges::turn_over_after(Duration mean) {
  world_.queue().after(turnover_random_.exponential(mean), [this, mean] {
    if (world_.now() + taken_out_after >= world_.scenario().duration) return;
    take_out_the_gone();
    replace_one();
    turn_over_after(mean);
  });
}

void MemberChanges::replace_one() {
  const Scenario& scenario = world_.scenario();
  const std::size_t seeds = seeds_of(scenario);
  const NodeIndex node = seeds + turnover_random_.below(scenario.nodes.size() - seeds);
  const Duration vacant = taken_out_after + turnover_random_.draw(scenario.turnover->vacant);
  if (world_.failed() || !changing_.insert(node).second) return;
  for (const Host* host : world_.all_hosts()) {
    const std::string grown = overlong_clock(*host, scenario.turnover->clock_entries_max);
    if (!grown.empty()) return world_.fail(Promise::rest, grown);
  }
  leave(node);
  world_.queue().after(vacant, [this, node] {
    if (world_.healing()) return;
    changing_.erase(node);
    left_.erase(node);
    world_.hosts()[node]->become(world_.node_name(node) + '#' + std::to_string(++newcomers_));
    join(node);
  });
}

void MemberChanges::take_out_the_gone() {
  if (!world_.scenario().turnover || !world_.reachable(0)) return;
  Host& first = *world_.hosts()[0];
  const auto& overlay = first.core_options().overlay;
  if (overlay && overlay->remove_dead_after > Duration(0)) return;
  for (const node::MemberStatus& member : first.core().members()) {
    if (!is_there(member.name)) take_out(member.name);
  }
}

void MemberChanges::join(NodeIndex node) {
  world_.moment(world_.hosts()[node]->member_name() + " joins");
  world_.count("nodes joined", 1);
  for (const auto& host : world_.hosts()) {
    if (world_.scenario().topology != Topology::mesh) break;  // it is found
    if (host->index() != node && !world_.failed()) host->meet(world_.node_name(node));
  }
  if (!world_.failed()) world_.restart(node);
}

void MemberChanges::leave(NodeIndex node) {
  if (world_.scenario().topology == Topology::mesh) return gone_for_good(node);
  const auto& overlay = world_.hosts()[node]->core_options().overlay;
  if (overlay && overlay->leave_after > Duration(0) && !world_.scenario().turnover) {
    return orchestrator_.stop(node, [this, node] { gone_for_good(node); });
  }
  const std::string member = world_.hosts()[node]->member_name();
  Random random = world_.root_random().fork(for_members).fork(label_of(member));
  switch (random.below(3)) {
    case 0:
      return gone_for_good(node);
    case 1:
      if (random.coin()) {
        take_out(member);
        return check_stays_out(node, world_.now() + taken_out_after - stopped_after_leave);
      }
      gone_for_good(node);
      world_.queue().after(taken_out_after, [this, member] { take_out(member); });
      return;
    default:
      if (world_.reachable(node)) world_.hosts()[node]->take_out(member);
      world_.queue().after(stopped_after_leave, [this, node] { gone_for_good(node); });
  }
}

void MemberChanges::take_out(const std::string& member) {
  for (const auto& host : world_.hosts()) {
    if (world_.failed() || left_.contains(host->index()) || !world_.reachable(host->index()) ||
        host->member_name() == member) {
      continue;
    }
    taken_out_.insert(member);
    if (host->take_out(member)) return world_.moment(host->name() + " takes " + member + " out");
  }
}

void MemberChanges::check_stays_out(NodeIndex node, Duration stops_at) {
  const std::string member = world_.hosts()[node]->member_name();
  for (const auto& host : world_.hosts()) {
    if (!host->up() || !host->core().is_removed_member(member)) continue;
    for (const auto& [space, view] : host->spaces()) {
      if (std::ranges::count(host->core().heard(space), member) == 0) continue;
      return world_.fail(Promise::permissions, host->name() + " replicates " + space + " with " +
                                                   member + ", which was removed");
    }
  }
  // It must be gone before the nodes are expected to converge.
  if (world_.now() + removal_check_interval >= std::min(stops_at, world_.scenario().duration))
    return gone_for_good(node);
  world_.queue().after(removal_check_interval,
                      [this, node, stops_at] { check_stays_out(node, stops_at); });
}

void MemberChanges::gone_for_good(NodeIndex node) {
  if (world_.failed()) return;
  world_.moment(world_.hosts()[node]->member_name() + " leaves for good");
  world_.count("nodes left for good", 1);
  left_.insert(node);
  if (world_.hosts()[node]->up()) world_.crash(node, true);
  world_.note_losses(*world_.hosts()[node]);
  world_.workload().disk_lost(node);  // nobody will see it again
}

}  // namespace rejoin::simulation
