// Clocks that omit retired replica ids (docs/internals/protocol.md, "Retired replica ids").
// collection.h decides when an id is retired.
//
// Every clock in a Replica omits exactly the ids that its document's clock omits.
#pragma once

#include <optional>

#include "replica/step.h"

namespace rejoin::node::retired_ids {

// A peer's report, in this replica's terms.
struct Report {
  Clock applied;
  std::optional<Clock> durable;  // unset if these terms cannot express it
  bool lacks_retired = false;
};
// Unset if the report cannot be interpreted. If the peer `may_send` new writes of retired ids,
// those ids are restored.
std::optional<Report> interpret(Step& step, const transport::ClockReport& message, bool may_send);

void retire(Step& step, const Clock& ids);  // all of their writes must be durable here
// Retires the ids that an interpreted report omits. `named` is its clock as it was sent.
void follow(Step& step, const Clock& named, const Clock& interpreted);
// Makes the document omit exactly the delta's ids, so that a logged delta is replayed in the
// context in which it was joined. Returns false if that is impossible.
bool align_with(Step& step, const Delta& delta);

// The document has retired ids. `ids` has their last writes, or is empty if those are unknown.
void note_retired(Step& step, const Clock& ids);
// An event has restored its writer's id. `last` is that id's entry among the retired ones, if any.
void note_restored(Step& step, const Dot& last);

}  // namespace rejoin::node::retired_ids
