// The part of the built-in workload that writes entries with a TTL.
#include <algorithm>
#include <chrono>
#include <string>

#include "rejoin/crdt/clock_doubt.h"
#include "rejoin/crdt/expiry.h"
#include "workload/random_workload.h"

namespace rejoin::simulation {

namespace {

constexpr std::uint64_t expiry_writer = 1'001;  // its number among the clients
constexpr int expiry_writes_per_run = 16;       // on average
// Every member votes on every expiry, so their cost grows with the square of the cluster size.
constexpr std::size_t expiry_nodes_max = 32;
// A node with a pending expiry wakes every minute, which would dominate a longer run.
constexpr Duration expiry_duration_max = std::chrono::hours(24);

bool has_fault_of_kind(const Scenario& scenario, FaultKind kind) {
  const auto matches = [&](const auto& fault) { return fault.kind == kind; };
  return std::ranges::any_of(scenario.planned, matches) ||
         std::ranges::any_of(scenario.random, matches);
}

bool has_exact_clocks(const Scenario& scenario) {
  return scenario.clocks == ClockOptions() && !has_fault_of_kind(scenario, FaultKind::clock_jump);
}

// Another machine cannot tell how much time has passed since a provisional TTL was set.
bool moves_disks(const Scenario& scenario) {
  return has_fault_of_kind(scenario, FaultKind::disk_copy) ||
         has_fault_of_kind(scenario, FaultKind::clone);
}

}  // namespace

void RandomWorkload::start_expiring() {
  if (!options_.expiry || cluster_->node_count() > expiry_nodes_max) return;
  if (cluster_->scenario().duration > expiry_duration_max) return;
  if (!cluster_->begin_step(expiry_writer, 0) || cluster_->random().coin()) return;
  cluster_->after(Duration(0), [this] { write_expiring(1); });
}

// Half of the writes create an entry. The others renew or remove one of three shared entries,
// which may have expired on this node or on others.
void RandomWorkload::write_expiring(std::uint64_t step) {
  using std::chrono::milliseconds;
  if (cluster_->healing()) return;
  const bool is_taken = cluster_->begin_step(expiry_writer, step);
  Random& random = cluster_->random();
  const Duration duration = cluster_->scenario().duration;
  cluster_->after(random.exponential(duration / expiry_writes_per_run) + milliseconds(1),
                  [this, step] { write_expiring(step + 1); });
  const NodeIndex node = cluster_->draw_node();
  if (!is_taken || !cluster_->reachable(node)) return;
  const bool is_shared = random.coin();
  const std::string key =
      is_shared ? "shared" + std::to_string(random.below(3)) : "once" + std::to_string(step);
  const milliseconds ttl(1 + random.between_signed(0, duration / milliseconds(4)));
  bool is_provisional = false;
  const auto committed =
      cluster_->transact(node, expiring_space, "expiring entries", [&](Transaction& transaction) {
        if (is_shared && step % 4 == 0) return transaction.root().remove(key, Type::map);
        const auto value = static_cast<std::int64_t>(step);
        if (Status set = transaction.root().map(key).reg("step").set(value); !set) return set;
        is_provisional = clock_doubt(transaction.root()).provisional_clock != 0;
        return expire_after(transaction, transaction.root().map(key).path(), ttl);
      });
  if (committed.ok()) {
    if (is_shared) return;
    expiring_.push_back({key, committed->event->id(), cluster_->now() + ttl,
                         is_provisional && moves_disks(cluster_->scenario())});
  } else if (committed.error().code != ErrorCode::busy) {
    cluster_->fail(Promise::accepted_writes, "a write with a TTL at " + cluster_->node_name(node) +
                                                 " was rejected: " + committed.error().to_string());
  }
}

// A node that has the write of an entry shows the entry exactly until its deadline.
std::optional<std::string> RandomWorkload::wrong_expiry(NodeIndex node) const {
  constexpr Duration rounding = std::chrono::milliseconds(2);
  if (!has_exact_clocks(cluster_->scenario())) return std::nullopt;
  // This bypasses the lease. A real read would wait for the thread that holds the space, and then
  // let entries expire itself, while the core may still be reading ahead.
  const CoreKnobs& knobs = cluster_->scenario().core;
  const auto use = knobs.find("uses_spaces_for");
  constexpr Duration load_max = std::chrono::seconds(1);  // hosts/host_loads.cpp
  const Duration turn = use == knobs.end()
                            ? Duration(0)
                            : Duration(static_cast<std::int64_t>(use->second.high)) + load_max;
  const Document& document = cluster_->document(node, expiring_space);
  for (const Expiring& entry : expiring_) {
    if (document.seen(entry.dot.replica) < entry.dot.sequence) continue;
    const Duration left = entry.deadline - cluster_->now();
    const bool is_shown = document.root().contains(entry.key, Type::map);
    if (is_shown && !entry.may_be_extended && left < -rounding - turn)
      return entry.key + " is visible after its TTL has ended";
    if (!is_shown && left > rounding) return entry.key + " is missing before its TTL has ended";
  }
  return std::nullopt;
}

}  // namespace rejoin::simulation
