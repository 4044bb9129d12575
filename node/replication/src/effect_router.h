// Passes each cluster effect of a replica (replica/effects.h) to the part that handles it.
#pragma once

#include "catalog/debt_ledger.h"
#include "catalog/local_held_writes.h"
#include "catalog/removals.h"
#include "cluster/membership.h"
#include "cluster/registry.h"

namespace rejoin::node {

class EffectRouter {
 public:
  struct Uses {
    Catalog& catalog;
    DebtLedger& debts;
    Driver& driver;
    Gossip& gossip;
    HeldLedger& held;
    Links& links;
    LocalHeldWrites& local_held;
    BatchQueue& log;
    Membership& membership;
    Opener& opener;
    const PeerTable& peers;
    RareSpaces& rare;
    Registry& registry;
    Removals& removals;
    Succession& succession;
  };
  explicit EffectRouter(const Uses& uses) : uses_(uses) {}

  // Also routes the effects that these cause. No input of the core ends with any left.
  void route_all();

 private:
  void route(OpenSpace& space, const cluster_effect::Any& effect);

  const Uses uses_;
};

}  // namespace rejoin::node
