#include "effect_router.h"

#include <variant>

#include "common/overloaded.h"
#include "replica/currency.h"
#include "replica/held_count.h"
#include "replica/ownership.h"

namespace rejoin::node {

void EffectRouter::route_all() {
  while (uses_.driver.has_cluster_effects()) {
    for (const auto& [id, effect] : uses_.driver.take_cluster_effects()) {
      if (OpenSpace* space = uses_.catalog.find(id)) route(*space, effect);
    }
  }
}

void EffectRouter::route(OpenSpace& space, const cluster_effect::Any& effect) {
  using namespace cluster_effect;
  const Replica& replica = space.replica;
  std::visit(
      Overloaded{
          [&](const MembersChanged&) {
            uses_.membership.on_changed();
            uses_.succession.look_for_rivals();
            uses_.removals.on_members_changed();
          },
          [&](const DevicesChanged&) { uses_.registry.on_changed(); },
          [&](const ReviewWriter&) { uses_.succession.review(space); },
          [&](const ReviewOwner&) { uses_.driver.run(space, ownership::review); },
          [&](const LineageLost& lost) { uses_.succession.start_new_lineage(lost.reason, &space); },
          [&](const ClaimsConfirmed& by) {
            uses_.succession.confirm(uses_.peers.at(by.peer), by.durable);
          },
          [&](const SpaceAbsent&) {  // so the peer is no witness
            uses_.rare.note_absence(replica.name);
            if (replica.kind == Replica::Kind::members) uses_.succession.review_all_soon();
            uses_.succession.review(space);
          },
          [&](const RoundStalled& round) { uses_.gossip.suspect_unwatched(round.awaited); },
          [&](const ShutOut& process) { uses_.links.shut_out(uses_.peers.at(process.peer)); },
          [&](const StoreSyncTime& time) {
            if (!uses_.opener.set_local(sync_times_map, replica.name, Value(time.millis)))
              return uses_.driver.run(space, currency::on_store_failed);
            if (time.is_urgent) uses_.log.close_window();
          },
          [&](const HeldCounted& held) {
            if (!uses_.held.store(replica.name, held.counts))
              uses_.driver.run(space, held_count::on_change);
          },
          [&](const HoldLocally& held) { uses_.local_held.add(replica.name, held); },
          [&](const BalancesRead& read) { uses_.debts.update(replica.name, read.balances); },
      },
      effect);
}

}  // namespace rejoin::node
