#include "changes.h"

#include <utility>

#include "parts.h"

namespace rejoin::node {

void Changes::state(SpaceReplica& space) {
  spaces_[space].changed = true;
  clock(space);
  if (space.name == members_space) {
    parts_.membership.changed();
    parts_.succession.look_for_rivals();
  }
  parts_.own_ids.changed(space);
  parts_.expiry.changed(space);
}

void Changes::shown(SpaceReplica& space) {
  spaces_[space].changed = true;
  progressed(space);
}

void Changes::clock(SpaceReplica& space) {
  parts_.exchange.changed(space);
  progressed(space);
  // Now something may depend on what only reports would have retired.
  if (space.document.clock().size() > options().members.size()) {
    parts_.retirement.look_soon(space);
  }
  const bool no_report_may_come = parts_.membership.is_alone() || parts_.census.was_lacked(space) ||
                                  parts_.peers.together_since() == never;
  if (no_report_may_come) {
    parts_.collection.look_soon(space);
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
