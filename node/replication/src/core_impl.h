// The parts of a core, in the order of their dependencies: each uses only parts before it.
// The folders have the same order (../README.md).
#pragma once

#include <string>
#include <type_traits>

#include "catalog/batches.h"
#include "catalog/idle_memory.h"
#include "catalog/read_aheads.h"
#include "cluster/departure.h"
#include "inbox.h"
#include "scheduler.h"

namespace rejoin::node {

struct Core::Impl {
  Impl(CoreOptions options, Now now);

  // Runs one input of the core.
  template <class Input>
  auto run(Now now, const Input& input) {
    context.now = now;
    timekeeper.update();
    clocks.watch_own();
    if constexpr (std::is_void_v<decltype(input())>) {
      input();
      router.route_all();
    } else {
      auto result = input();
      router.route_all();
      return result;
    }
  }
  // The same for an input that returns a Result or a Status, and needs an open space.
  template <class Input>
  auto run_on(const std::string& name, Now now, const Input& input) {
    return run(now, [&]() -> std::invoke_result_t<Input, OpenSpace&> {
      REJOIN_TRY_ASSIGN(OpenSpace* const space, wake(name));
      return input(*space);
    });
  }
  Result<OpenSpace*> wake(const std::string& name);  // never null
  OpenSpace* try_wake(const std::string& name);      // null, after a notice, if that fails
  Status open_catalog(bool is_in_doubt);
  Error not_open(const std::string& name) const;
  Status load(StoredSpace& stored);
  void start_member_list();

  bool is_listed(const Peer& peer, Now now) const;  // in a space's status
  std::vector<std::reference_wrapper<const Peer>> listed_peers(const Replica& replica,
                                                               Now now) const;
  PeerStatus link_status(const Peer& peer, const std::vector<ClockFlaw>& flaws, Now now) const;
  PeerStatus peer_status(OpenSpace& space, const Peer& peer, const std::vector<ClockFlaw>& flaws,
                         Now now) const;
  SpaceStatus dormant_status(const std::string& name, Now now) const;
  // The names of the nodes whose copy of the space satisfies `holds(document, progress)`.
  template <class Predicate>
  std::vector<std::string> peers_where(const std::string& name, const Predicate& holds) const {
    std::vector<std::string> names;
    const OpenSpace* space = catalog.find(name);
    for (const Peer& peer : peers.all()) {
      const Progress* progress = space && peer.policy.primary ? space->replica.find(peer) : nullptr;
      if (progress && holds(space->replica.document(), *progress)) names.push_back(peer.name);
    }
    return names;
  }

  Context context;
  Part node{context};
  const Document removed_document{ReplicaId()};

  // log/, members/, peers/, time/
  BatchQueue log{context};
  MemberList members{context};
  const ReplicaSet all_members{context, members};
  DeviceIndex devices{context};
  PeerTable peers{context, members, devices};
  Sender sender{context, peers, log};
  Timekeeper timekeeper{context, peers};

  // What replica/ sees
  HubTimes hubs;
  RestoreWait restore_wait;
  Debts debts;
  const NodeView view{peers, devices, log, timekeeper, hubs, restore_wait, debts};

  // catalog/
  DormantIndex dormant{context, log};
  Catalog catalog{context, dormant, peers};
  Agenda agenda{context, catalog};
  TransferSlots slots{context, catalog, peers};
  Driver driver{context, view, {agenda, all_members, catalog, log, peers, sender, slots}};
  Leases leases{context, view, catalog, driver};
  Cache cache{context, catalog, driver, log};
  Loads loads{context, {cache, catalog, driver, peers}};
  ReadAheads read_aheads{context, {catalog, driver, leases, peers, slots}};
  IdleMemory idle_memory{context, catalog, driver};
  Waker waker{context, {catalog, dormant, driver, peers}};
  Dormancy dormancy{context, {agenda, catalog, dormant, driver, loads, log, peers, waker}};
  Opener opener{context, {catalog, driver, peers, sender, waker}};
  HeldLedger held{catalog, devices, opener};
  DebtLedger debt_ledger{catalog, debts, opener};
  LocalHeldWrites local_held{context, catalog, opener};
  RangeWalk walk{context, {catalog, dormancy, dormant, driver, leases, log, peers, sender}};
  AntiEntropy anti_entropy{context,
                           {catalog, dormant, driver, hubs, leases, log, members, opener, peers,
                            sender, slots, waker, walk}};
  Batches batches{context, {agenda, anti_entropy, catalog, dormancy, dormant, driver, leases, log}};
  Removals removals{context,
                    {agenda, catalog, devices, dormant, driver, held, loads, local_held, log,
                     members, opener, peers, sender, waker}};
  Succession succession{context, {catalog, dormant, driver, all_members, peers, restore_wait}};

  // links/
  Reporter reporter{context, {catalog, local_held, log, opener, timekeeper}};
  Hellos hellos{context, {catalog, devices, peers, reporter, sender}};
  Identities identities{context, {catalog, driver, hellos, peers, succession}};
  WallClocks clocks{context, {catalog, dormant, driver, hellos, peers}};
  Links links{context,
              {anti_entropy, catalog, devices, driver, hellos, identities, peers, sender, waker}};
  Handshake handshake{context, {devices, hellos, identities, links, peers, timekeeper}};
  Admission admission{context, catalog, driver, peers};

  // cluster/
  Gossip gossip{context, members, peers, sender};
  RareSpaces rare{context, catalog, members, peers};
  Neighbours neighbours{context, {gossip, links, members, peers, rare, sender}};
  NeighbourSearch search{context, {gossip, members, neighbours, peers, rare}};
  Uplink uplink{context,
                {catalog, hellos, links, members, neighbours, opener, peers, removals, reporter}};
  Membership membership{context,
                        {anti_entropy, catalog, devices, dormant, driver, links, members,
                         neighbours, opener, peers, rare, sender, succession, timekeeper}};
  Absences absences{context, {catalog, gossip, members, membership, peers}};
  Registry registry{context,
                    {catalog, driver, hellos, devices, members, neighbours, opener, peers, sender}};
  HubSettings hub_settings{context, {hellos, devices, members, neighbours, peers}};
  Recovery recovery{context, {catalog, devices, all_members, peers, succession, restore_wait}};
  Seats seats{context, {all_members, catalog, dormant, driver, members, membership, peers}};
  Departure departure{context,
                      {catalog, dormancy, dormant, members, membership, peers, search, seats}};

  // Routing
  EffectRouter router{{catalog, debt_ledger, driver, gossip, held, links, local_held, log,
                       membership, opener, peers, rare, registry, removals, succession}};
  Inbox inbox{context, {admission, anti_entropy, catalog,    clocks, dormant, driver,
                        gossip,    handshake,    hellos,     leases, links,   loads,
                        members,   membership,   neighbours, opener, peers,   rare,
                        removals,  sender,       slots,      uplink, waker}};
  Scheduler scheduler{context,
                      {absences,     agenda,     catalog,  devices,  dormancy,   driver,     gossip,
                       hub_settings, links,      log,      members,  membership, neighbours, peers,
                       rare,         recovery,   registry, removals, router,     search,     seats, sender,
                       slots,        succession, uplink,   walk}};
};

}  // namespace rejoin::node
