// The questions that an archive answers. Thread-safe; none of them keeps others from writing for
// longer than a chunk takes to read.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "history/archive/archive.h"
#include "rejoin/node/branches.h"
#include "rejoin/node/history.h"

namespace rejoin::node::history {

// Calls `visit` for each event that touched one of the places (in order, none below another), in an
// order that respects what they depend on (or in the opposite one), until it returns false. Those
// before chunk `from` are left out.
Status for_each_touching(const Archive& archive, const std::string& space,
                         std::span<const Path> places, bool newest_first,
                         const std::function<bool(const EventPtr&)>& visit, ChunkId from = 0);

// Newest first.
Result<std::vector<PastEvent>> past_of(const Archive& archive, const std::string& space,
                                       const Path& place, const HistoryQuery& query);

// For origins of a document of that space, or of a past one.
Result<std::vector<Reason>> reasons_for(const Archive& archive, const std::string& space,
                                        const std::vector<Origin>& origins);

// How a place, and what is below it, stood when all of `version` had happened and nothing else.
// `not_found` where the archive does not reach so far, or lacks events within `version`: it says
// whose. `expired` where the history begins later: it says when.
Result<Document> state_at(const Archive& archive, const std::string& space, const Path& place,
                          const Clock& version);

// A clock leaves out the ids that were retired when it was taken. The same with them, as far as the
// events are here that name them.
Result<Clock> whole_version(const Archive& archive, const std::string& space, const Clock& stated);

// `not_found` where writes beyond `known` came here without their events.
Status check_gaps(const Archive& archive, const std::string& space, const Clock& known);

// Whether a query failed only because events are missing, so that it may succeed later.
bool is_due_to_gap(const Error& error);

// All that was written until `time`, by the writers' clocks, and what its writers had seen (from a
// writer whose clock was ahead). `expired` as above.
Result<Clock> version_until(const Archive& archive, const std::string& space, HybridTime time);
// What the writer of the event that took this dot had seen just before. `not_found`, `expired`.
Result<Clock> version_before(const Archive& archive, const std::string& space, const Dot& dot);

// The last `limit` that touched a place, or fewer where they take much memory. Without defaults,
// which have seen nothing.
Result<LastEvents> last_events(const Archive& archive, const std::string& space, const Path& place,
                               std::size_t limit);

// See Space::feed(). `busy` if the next events are missing here, but may still arrive.
// Nothing arrives in an archive that `is_final`, such as that of a backup.
Result<Feed> feed(const Archive& archive, const std::string& space, const Clock& cursor,
                  std::size_t limit, bool is_final = false);

}  // namespace rejoin::node::history
