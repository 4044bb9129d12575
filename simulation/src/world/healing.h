// What must come to hold once all faults have ended: agreement, rest, silence.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/core.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/simulation/scenario.h"
#include "rejoin/simulation/workload.h"
#include "timeline/streams.h"
#include "world/faults.h"
#include "world/removable_spaces.h"
#include "world/state_checks.h"
#include "world/world.h"

namespace rejoin::simulation {

class Healing {
 public:
  Healing(World& world, Faults& faults, Clones& clones, StateChecks& checks, MemberChanges& members,
          const Orchestrator& orchestrator, const RemovableSpaces& removable)
      : world_(world),
        faults_(faults),
        clones_(clones),
        checks_(checks),
        members_(members),
        orchestrator_(orchestrator),
        removable_(removable) {}

  // What some workloads add to the healing. Those of the others are null.
  struct Hooks {
    std::function<void()> heal_application;  // it then calls end_application()
    std::function<void()> heal_fleet;
    // These two say why the cluster is not at rest yet; empty when it is.
    std::function<std::string()> settle_fleet;
    std::function<std::string()> settle_attachments;
    std::function<std::size_t(NodeIndex)> further_links;  // that add to a node's idle traffic
  };
  Hooks hooks;

  void begin();  // unless it has begun
  void end_application();
  std::string why_not_converged() const;  // empty if all nodes are up and have the same writes
  bool has_begun() const { return phase_ != Phase::storm; }
  bool is_over() const { return phase_ == Phase::done; }
  // Some host's clock did.
  void clock_moved();
  void overhear(NodeIndex from, NodeIndex to, const node::Send& send);
  // Starts the time limit for quiescence again, after one of the two events that give the cluster
  // work after all faults have ended. Each happens a bounded number of times:
  // - A flipped bit is found. The restart is a fault, and discards the node's pending stable
  //   clocks, so it needs the same time as the end of any other. The store is quarantined or
  //   rewritten, so it happens once per node.
  // - A TTL ends, which makes the node vote for the removal: once per entry and process.
  void restart_deadline();
  // Damage from before the heal has forced a restart, which loses what only that node had.
  void note_late_damage();

 private:
  enum class Phase {
    storm,       // load and faults
    application,  // all faults have ended, and an application is finishing
    core_alone,  // faults have ended for a core of the nodes
    core_idle,   // it agrees, and may say nothing but the fixed exchange
    converging,  // all faults have ended
    settling,    // all agree; what is left is to hear of it, and to forget removals
    idle,        // nothing may be said but the fixed exchange
    done,
  };

  bool draw_core();
  void heal_core();
  void check_core(Duration deadline);
  Duration collection_time() const;
  std::string core_lags() const;  // why; empty when it does not
  std::string who_is_alone() const;
  void heal_all();
  // What links whose recordings stay need to carry a full queue and, twice, the state.
  Duration time_on_recorded_links() const;
  void start_all(const std::vector<Host*>& hosts);
  bool agree(const std::vector<Host*>& hosts) const;
  std::string disagreement(const std::vector<Host*>& hosts) const;
  void check_agreement();
  std::string misbelief(const Host& host) const;
  bool are_all_members_there() const;
  std::string outgrown_clock() const;
  std::string rights_out_of_reach() const;
  std::string unsettled() const;  // why the cluster is not at rest yet; empty when it is
  std::string uncollected_expiry() const;
  void check_settled();
  // Calls `then` once the hosts, who agree, say nothing but the fixed exchange. They have `limit`
  // from limit_began_.
  void listen(Phase phase, const std::vector<Host*>& hosts, Duration limit,
              const std::function<void()>& then);
  std::string idle_noise(const std::vector<Host*>& hosts, Duration listened) const;
  bool runs_as_in_production() const;  // so the run ends when the nodes have converged
  void check_end();
  void restart_from_disk();

  World& world_;
  Faults& faults_;
  Clones& clones_;
  StateChecks& checks_;
  MemberChanges& members_;
  const Orchestrator& orchestrator_;
  const RemovableSpaces& removable_;
  Random random_ = world_.root_random().fork(for_liveness);
  Phase phase_ = Phase::storm;
  Duration phase_began_{0};
  Duration limit_began_{0};  // of the time limit for quiescence or silence
  Duration converge_within_{0};
  std::map<std::string, Clock> alive_at_heal_;  // what some node knew then, by space
  // Who is healed first, in which state the others are meanwhile, and what must get through.
  std::vector<Host*> core_;
  std::map<NodeIndex, Absence> absent_;
  struct Proof {
    NodeIndex at;
    std::string space;
    Dot dot;
  };
  std::vector<Proof> proofs_;
  std::map<std::string, std::uint64_t> idle_kinds_;
  std::uint64_t idle_bytes_ = 0;
  std::uint64_t idle_messages_ = 0;
};

}  // namespace rejoin::simulation
