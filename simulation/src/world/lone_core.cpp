// A core of the nodes that is healed while the others are not, and must go on without them.
#include <algorithm>
#include <utility>

#include "world/healing.h"

namespace rejoin::simulation {

// Who belongs to the core of this run; false when all do, or none is to go on alone.
bool Healing::draw_core() {
  if (!world_.scenario().liveness) return false;
  const LivenessOptions& options = *world_.scenario().liveness;
  Random& random = random_;
  if (!random.chance(options.share)) return false;
  std::vector<bool> inside(world_.hosts().size());
  for (const auto& name : options.core) inside[world_.services().index_of.at(name)] = true;
  if (options.core.empty()) {
    // Grows from one node to its neighbours.
    std::vector<NodeIndex> next{random.below(world_.hosts().size())};
    for (std::size_t many = 0; many < world_.hosts().size() / 2 + 1;) {
      const std::size_t drawn = random.below(next.size());
      const NodeIndex node = next[drawn];
      next.erase(next.begin() + static_cast<std::ptrdiff_t>(drawn));
      if (inside[node]) continue;
      inside[node] = true;
      ++many;
      for (const auto& peer : world_.hosts()[node]->neighbours()) {
        next.push_back(world_.services().index_of.at(peer));
      }
    }
  }
  const std::vector<Absence> others(options.others.begin(), options.others.end());
  for (NodeIndex node = 0; node < world_.hosts().size(); ++node) {
    if (inside[node]) {
      core_.push_back(world_.hosts()[node].get());
    } else {
      absent_[node] = others[random.below(others.size())];
    }
  }
  return !absent_.empty();
}

void Healing::heal_core() {
  phase_ = Phase::core_alone;
  start_all(world_.all_hosts());
  std::vector<NodeIndex> healed;
  for (const Host* host : core_) healed.push_back(host->index());
  for (const auto& [node, absence] : absent_) {
    if (world_.failed()) return;
    faults_.keep_away(node, absence, healed);
    world_.count("nodes left " + std::string(to_string(absence)), 1);
  }
  world_.moment("a core goes on alone" + who_is_alone());
  for (const Host* host : core_) {
    for (const auto& space : world_.services().spaces) {
      if (world_.failed() || !world_.reachable(host->index()) || !world_.is_of_workload(space.name))
        continue;
      if (const auto dot = world_.workload().write_at(host->index(), space.name)) {
        proofs_.push_back({host->index(), space.name, *dot});
      }
    }
  }
  if (!world_.failed()) check_core(world_.queue().now() + converge_within_);
}

std::string Healing::who_is_alone() const {
  std::string text;
  for (const auto& [node, absence] : absent_) {
    text += (text.empty() ? ", without " : " and ") + world_.hosts()[node]->name() + " (" +
            std::string(to_string(absence)) + ')';
  }
  return phase_ == Phase::core_alone || phase_ == Phase::core_idle ? text : "";
}

std::string Healing::core_lags() const {
  for (const Proof& proof : proofs_) {
    Host& writer = *world_.hosts()[proof.at];
    const std::string what = "a write at " + writer.name() + " in " + proof.space;
    for (const Host* host : core_) {
      if (!host->document(proof.space).clock_with_retired().includes(proof.dot)) {
        return what + " is not visible at " + host->name();
      }
    }
    if (!world_.is_durable(proof.space)) continue;
    writer.wake(proof.space);  // as a wait for a receipt does
    if (!writer.core().durable_here(proof.space, proof.dot)) {
      return what + " is not acknowledged there";
    }
    const auto holders = writer.core().durable_at(proof.space, proof.dot);
    for (const Host* host : core_) {
      const auto peers = writer.neighbours();
      if (std::ranges::find(peers, host->name()) == peers.end()) continue;
      if (std::ranges::find(holders, host->name()) == holders.end()) {
        return what + " is not acknowledged by " + host->name();
      }
    }
  }
  return agree(core_) ? "" : disagreement(core_);
}

// A slow node relays stability rounds to the partitioned ones, so the core collects garbage before
// it is silent. Without a slow node no round completes, and a waiting round sends nothing.
//
// Collection has two stages: the removals and unused ids become stable, and then the clock without
// those ids does. Let F be forget_after, and P the pause between rounds, which is the larger of F /
// 4 and four exchange intervals (census.cpp). Each stage waits at most P for the round that finds
// the clock, F + F / 64 until it is due for confirmation (stable_clock.cpp), and P for the round
// that confirms it. The messages of the rounds count towards converge_within.
Duration Healing::collection_time() const {
  Duration longest{0};
  if (std::ranges::none_of(absent_, [](const auto& one) { return one.second == Absence::slow; })) {
    return longest;
  }
  for (const Host* host : world_.all_hosts()) {
    const Duration grace = host->core_options().forget_after;
    const Duration pause = std::max(grace / 4, 4 * host->core_options().exchange_interval);
    longest = std::max(longest, 2 * (grace + grace / 64 + 2 * pause));
  }
  return longest;
}

void Healing::check_core(Duration deadline) {
  const std::string lag = core_lags();
  if (lag.empty()) {
    world_.moment("the core agrees");
    restart_deadline();
    listen(Phase::core_idle, core_, converge_within_ + collection_time(), [this] {
      world_.count("cores that went on alone", 1);
      faults_.end_absences();
      if (!world_.failed()) heal_all();
    });
  } else if (world_.queue().now() >= deadline) {
    world_.fail(Promise::progress, "the healed core makes no progress" + who_is_alone() + ": " +
                                       lag + ' ' +
                                       std::to_string(converge_within_.count() / 1'000'000) +
                                       " s after it was healed");
  } else {
    world_.queue().after(std::chrono::milliseconds(250),
                         [this, deadline] { check_core(deadline); });
  }
}

}  // namespace rejoin::simulation
