#include "world/state_checks.h"

#include <algorithm>
#include <utility>

namespace rejoin::simulation {

void StateChecks::certify(Host& host, const std::string& space) {
  const Document& document = host.document(space);
  // A deployment runs for days, and its memory must not grow with them.
  constexpr std::size_t clocks_max = 1'000;
  if (world_.scenario().deployment && certificates_[space].size() > clocks_max) forget(space);
  auto wrong = certificates_[space].observe(host.name(), document.clock(), document.hash(),
                                            document.retired_hash());
  if (!wrong) return;
  for (const auto& other : world_.hosts()) {
    if (!world_.is_of_workload(space)) break;
    if (!other->up() ||
        other->document(space).clock_with_retired() != document.clock_with_retired()) {
      continue;
    }
    const auto state = world_.workload().wrong_state(other->index(), space);
    *wrong += "; at " + other->name() + ' ' + state.value_or("the state is correct");
  }
  world_.fail(Promise::certificate, "in " + space + ' ' + *wrong);
}

// Nothing is shown to others before it is durable where it was written. What was shown before was
// checked then: disks do not come to have had less, nor ids to be others'.
void StateChecks::check_origins(Host& host, const std::string& space, const Clock& shown) {
  const bool durable = world_.is_durable(space);
  for (const auto& [replica, sequence] : shown) {
    if (world_.default_writers().contains(replica)) continue;
    const auto writer = world_.writers().find(replica);
    if (writer == world_.writers().end()) {
      world_.fail(Promise::durable_first, host.name() + " shows writes of " + replica.short_name() +
                                              " in " + space +
                                              ", but no node uses that replica ID");
      return;
    }
    const NodeIndex origin = writer->second.host;
    if (origin == host.index()) continue;
    if (!durable) continue;
    const Host::SpaceView& there = world_.hosts()[origin]->space(space);
    const Sequence kept = there.ever_on_disk.get(replica);
    if (sequence > std::max(kept, there.sent_early.get(replica))) {
      world_.fail(Promise::durable_first,
                  host.name() + " shows write " + Dot{replica, sequence}.to_string() + " of " +
                      world_.hosts()[origin]->name() + " in " + space + ", but only " +
                      std::to_string(kept) +
                      " were ever durable there: it was sent before it was durable");
      return;
    }
  }
}

void StateChecks::look(bool all_nodes) {
  if (all_nodes) {
    for (Host* host : world_.all_hosts()) {
      if (!world_.failed()) look(*host);
    }
  } else {
    next_deep_check_ = (next_deep_check_ + 1) % world_.hosts().size();
    Host& host = *world_.hosts()[next_deep_check_];
    if (host.up() && !host.paused()) look(host);
  }
  if (world_.failed()) return;
  // Equal clocks, equal states: here byte for byte, not only by hash.
  for (const auto& space : world_.services().spaces) {
    std::string state_before;  // of the node before, where it was compared with its own before
    for (NodeIndex b = 1; b < world_.hosts().size(); ++b) {
      const NodeIndex a = b - 1;
      std::string compared = std::exchange(state_before, {});
      if (!world_.hosts()[a]->up() || !world_.hosts()[b]->up()) continue;
      const Document& one = world_.hosts()[a]->document(space.name);
      const Document& other = world_.hosts()[b]->document(space.name);
      if (one.clock_with_retired() != other.clock_with_retired()) continue;
      if (compared.empty()) compared = one.canonical_state();
      state_before = other.canonical_state();
      if (compared != state_before) {
        world_.fail(Promise::certificate,
                    world_.hosts()[a]->name() + " and " + world_.hosts()[b]->name() +
                        " have equal clocks and hashes, but different states of " + space.name);
        return;
      }
    }
  }
}

void StateChecks::look(Host& host) {
  if (auto status = host.core().check_invariants(); !status.ok()) {
    world_.fail(Promise::invariants,
                host.name() + " violates an internal invariant: " + status.error().to_string());
    return;
  }
  check_peers_claims(host);
  for (const auto& space : world_.services().spaces) {
    if (!world_.is_of_workload(space.name) || !space.is_at(host.index())) continue;
    world_.set_inspecting(true);
    const auto wrong = world_.workload().wrong_state(host.index(), space.name);
    world_.set_inspecting(false);
    if (wrong) {
      world_.fail(Promise::state,
                  host.name() + " has an incorrect state in " + space.name + ": " + *wrong);
      return;
    }
  }
}

void StateChecks::check_peers_claims(Host& host) {
  const auto& options = host.core_options();
  std::size_t bound = (world_.services().spaces.size() + 1) * options.waiting_bytes_max +
                      world_.hosts().size() * options.incoming_transfer_bytes_max;
  if (host.core().buffered_bytes() > bound) {
    world_.fail(Promise::invariants, host.name() + " buffers " +
                                         std::to_string(host.core().buffered_bytes()) +
                                         " bytes from peers, more than its options allow");
    return;
  }
  for (const auto& space : world_.services().spaces) {
    if (!space.durable || !host.core().has_space(space.name)) continue;
    for (const auto& peer : host.core().status(space.name, host.local_now()).peers) {
      const auto had_it = [&](const Host& there) {
        return there.space(space.name).ever_on_disk.includes(peer.durable);
      };
      if (clones_.any_named(peer.name, had_it)) continue;
      world_.fail(Promise::receipt, host.name() + " believes that " + peer.name + " has more of " +
                                        space.name + " durable than its disk ever had");
      return;
    }
  }
}

}  // namespace rejoin::simulation
