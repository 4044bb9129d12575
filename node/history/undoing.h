// Which events are to be undone, or done again, and what has to be known for that.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "history/archive/archive.h"
#include "rejoin/crdt/revert.h"

namespace rejoin::node::history {

// An event that is to be undone, or done again.
struct Undoable {
  EventPtr event;
  bool redo = false;
  std::vector<Past> pasts;  // with the changes found
  bool is_so = false;       // it is undone, or done again, already: then there are no pasts
};

// The event itself is to be undone, or done again (`redo`); where it undid another, or did it
// again, the opposite is to be done with that one. `not_found` where the archive lacks events that
// may have written in the same places; `expired` where it begins later, or something of the event
// was destroyed.
Result<Undoable> undoable(const Archive& archive, const std::string& space, const EventPtr& event,
                          bool redo = false);

// The last of somebody's events that is not undone, at places (in order, none below another) and
// below; null where there is none.
Result<EventPtr> last_done(const Archive& archive, const std::string& space,
                           std::string_view author, std::span<const Path> places);
// The event that he undid last and that is still undone, unless he has written since.
Result<EventPtr> last_undone(const Archive& archive, const std::string& space,
                             std::string_view author, std::span<const Path> places);

}  // namespace rejoin::node::history
