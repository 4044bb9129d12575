// Queries and undo on the history of a space, for callers that must not wait.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "rejoin/crdt/excerpt.h"
#include "rejoin/node/branches.h"
#include "rejoin/node/space.h"

namespace rejoin::node {

namespace history {
class Archive;
}

// The events that are durable on this node now. Where the function of the same name in Space waits
// for the disk or for peers, these use what is here; their errors are the same. They read from
// disk. Thread-safe. The handle keeps the history's file open, so do not keep it for long.
class SpaceHistory {
 public:
  std::optional<HistoryStart> start() const;
  Clock clock() const;  // of the writes whose events are here, or are known to be missing
  Result<std::vector<MissingWrites>> missing() const;
  // Whether peers are still being asked for the missing events for the first time.
  bool is_backfilling() const;
  // If a query failed with `error` because events are missing that a peer may have, asks the peers
  // again and returns true.
  bool request_missing(const Error& error) const;

  Result<EventPtr> event(const Dot& dot) const;  // null if it is not here
  Result<std::vector<PastEvent>> history(const Path& path, const HistoryQuery& query = {}) const;
  Result<std::vector<Reason>> why(const Path& path) const;
  Result<Document> at(const Clock& version, const Path& path = {}) const;
  Result<Clock> version_until(HybridTime time) const;
  Result<Clock> version_before(const Dot& event) const;
  Result<Feed> feed(const Clock& cursor, std::size_t limit) const;
  // Visits the events that changed any of the sorted `places`, newest first, while `visit` returns
  // true.
  Status for_each_event(std::span<const Path> places,
                        const std::function<bool(const EventPtr&)>& visit) const;
  // The input of the functions in rejoin/node/branches.h.
  Result<history::LastEvents> last_events(const Path& place, std::size_t limit) const;

  // Is asked before an event is undone or redone. An error that it returns ends the call.
  using EventCheck = std::function<Status(const Event&)>;
  struct Revert : Space::Revert {
    bool redone = false;  // the event was redone, not undone
  };
  Result<Revert> revert(const Dot& event, const CommitOptions& options, const EventCheck& check);
  // Undoes, or redoes, the author's last event at any of the sorted `places`.
  Result<Revert> step(bool redo, std::span<const Path> places, const CommitOptions& options,
                      const EventCheck& check);

  struct Preview : Revert {
    struct Change {
      Path path;
      std::optional<Excerpt> before = {};
      std::optional<Excerpt> after = {};
    };
    std::vector<Change> changes;  // of every place that the event wrote, even if it stays the same
  };
  // Returns what revert() would do, and writes nothing.
  Result<Preview> preview_revert(const Dot& event, const EventCheck& check);

 private:
  friend class Space;
  SpaceHistory(Space space, RuntimePointer runtime, std::shared_ptr<const history::Archive> archive)
      : space_(std::move(space)), runtime_(std::move(runtime)), archive_(std::move(archive)) {}
  Result<EventPtr> known_event(const Dot& dot) const;
  Result<Revert> commit(const EventPtr& event, bool redo, CommitOptions options,
                        const EventCheck& check);

  Space space_;
  RuntimePointer runtime_;
  std::shared_ptr<const history::Archive> archive_;
};

}  // namespace rejoin::node
