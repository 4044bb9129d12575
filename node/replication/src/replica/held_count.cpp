#include "replica/held_count.h"

#include <utility>

#include "host/paging.h"
#include "rejoin/crdt/held_writes.h"

namespace rejoin::node::held_count {

namespace {
constexpr std::size_t counted_max = 1000;
}  // namespace

void on_change(Step& step) {
  Micros& due = step.replica.count_held_at;
  if (step.options().devices.empty() || step.is_system() || due != never) return;
  due = step.now() + step.options().exchange_interval;
  step.wake_by(due);
}

void tick(Step& step) {
  if (step.replica.count_held_at > step.now()) return;
  step.replica.count_held_at = never;
  const DeviceIndex& devices = step.node.devices;
  DeviceIndex::HeldCounts counts;
  const Status counted = catch_load_error([&] {
    for (const auto& [node, count] : count_held_writes(step.document, counted_max))
      counts[devices.records.contains(node) ? node : ""] += count;
  });
  if (!counted) return on_change(step);
  const auto known = devices.held.find(step.replica.name);
  if (known == devices.held.end() ? !counts.empty() : known->second != counts)
    step.effects.cluster.emplace_back(cluster_effect::HeldCounted{std::move(counts)});
}

}  // namespace rejoin::node::held_count
