#include "changes.h"

#include <utility>

#include "catch_up/exchange.h"
#include "fleet/registry.h"
#include "garbage/census.h"
#include "garbage/collection.h"
#include "garbage/expiry.h"
#include "garbage/retirement.h"
#include "membership/membership.h"
#include "peers/peers.h"
#include "space/own_ids.h"
#include "space/removals.h"
#include "space/succession.h"

namespace rejoin::node {

void Changes::state(SpaceReplica& space) {
  spaces_[space].changed = true;
  clock(space);
  if (space.name == members_space) {
    uses_.membership.changed();
    uses_.succession.look_for_rivals();
    uses_.removals.members_changed(space);
  }
  if (space.name == devices_space) uses_.registry.changed();
  uses_.own_ids.changed(space);
  uses_.expiry.changed(space);
}

void Changes::shown(SpaceReplica& space) {
  spaces_[space].changed = true;
  progressed(space);
}

void Changes::clock(SpaceReplica& space) {
  uses_.exchange.changed(space);
  progressed(space);
  // Now something may depend on what only reports would have retired.
  if (space.document.clock().size() > options().members.size()) {
    uses_.retirement.look_soon(space);
  }
  const bool no_report_may_come = uses_.membership.is_alone() || uses_.census.was_lacked(space) ||
                                  uses_.peers.together_since() == never;
  if (no_report_may_come) {
    uses_.collection.look_soon(space);
  }
}

void Changes::progressed(SpaceReplica& space) {
  if (!std::exchange(spaces_[space].progressed, true)) told_of_.push_back(&space);
}

void Changes::take(std::vector<Notice>& notices) {
  for (SpaceReplica* space : std::exchange(told_of_, {})) {
    State& state = spaces_[*space];
    if (std::exchange(state.changed, false)) {
      notices.push_back(
          Notice{Notice::Kind::changed, space->name, "", "", space->document.take_changes()});
    }
    if (std::exchange(state.progressed, false)) {
      notices.push_back(Notice{Notice::Kind::progress, space->name, "", "", {}});
    }
  }
}

}  // namespace rejoin::node
