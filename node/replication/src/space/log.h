// What waits for the disk, of all spaces.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "tables.h"

namespace rejoin::node {

// Hands out one batch at a time; a space whose log has grown long gets a checkpoint with it.
class Log : Part {
 public:
  struct Uses {
    SyncWindow& window;
  };
  Log(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // ---- In ----
  // A space is new, or writes under another replica id from now on: nothing of it leaves before.
  void add(SpaceReplica& space, SpaceRecord record);
  void add(SpaceReplica& space, RecordKind kind, std::string bytes);
  void add_own(SpaceReplica& space, const EventPtr& event);
  // What was added last takes ids out of the clock: as an own write, and so is all of these ids.
  void retires(SpaceReplica& space);
  // The next batch brings a checkpoint.
  void checkpoint(SpaceReplica& space, bool whole = false);
  // The store deletes the space, and its records that wait are discarded.
  void drop(const SpaceReplica& space);
  void was_loaded(SpaceReplica& space, std::size_t log_bytes) { grow(space, log_bytes); }

  // ---- A peer's copy of a space (transfers/copies.h) ----

  // `restarts` discards the earlier pages. Returns the position at which these are durable.
  Position stage(const SpaceReplica& space, StoredCells cells, bool restarts);
  Position drop_staged(const SpaceReplica& space);
  // The staged cells replace those of the space, whose document has adopted them. `cells` are
  // written with that.
  Position adopt_staged(SpaceReplica& space, StoredCells cells);

  // ---- Out ----
  std::shared_ptr<const PersistBatch> take_batch();
  struct Written {
    SpaceReplica* space;
    Clock clock;  // all of it is durable now
  };
  // The batch is durable, or nothing: it could not be written, and is handed out again.
  std::optional<std::vector<Written>> ended(std::uint64_t ticket, const Status& outcome);
  void tick();
  Micros deadline() const { return retry_at_; }

  // ---- Asked ----
  Position durable() const { return queue_.durable(); }
  Position end() const { return queue_.end(); }
  Position last_gate() const { return last_gate_; }  // of any space
  bool is_sound() const { return last_gate_ <= queue_.end(); }
  bool awaits_checkpoint(const SpaceReplica& space) const;  // or another write is in flight
  bool is_durable(const SpaceReplica& space, const Dot& write) const;
  std::size_t log_bytes() const { return log_bytes_; }  // of all spaces, since their checkpoints
  std::size_t log_bytes(const SpaceReplica& space) const { return spaces_[space].log_bytes; }
  bool is_full() const;
  // Changes what is being written of a space.
  template <class Change>
  void change_in_flight(const SpaceReplica& space, const Change& change) {
    for (Written& written : in_flight_) {
      if (written.space == &space) change(written.clock);
    }
  }

 private:
  const Uses uses_;

  struct State {
    std::size_t log_bytes = 0;  // since the last checkpoint
    std::list<SpaceReplica*>::iterator place;  // in `logged_`, while there are log bytes
    bool checkpoint_due = false;
    bool whole_checkpoint_due = false;
    bool queued = false;  // it has something for the next batch
    bool was_replaced = false;  // since the last checkpoint
  };
  void note_record(bool is_urgent);
  void grow(SpaceReplica& space, std::size_t bytes);
  void truncate(const SpaceReplica& space);
  void checkpoint_oldest();
  void join_batch(SpaceReplica& space);
  CheckpointRecord make_checkpoint(SpaceReplica& space);
  void on_close(const SpaceReplica& space) override;

  PersistQueue queue_;
  Position last_gate_ = 0;
  std::size_t log_bytes_ = 0;
  std::size_t cached_before_flight_ = 0;
  std::size_t dirty_bytes_ = 0;  // of the queued space with the most changed cells
  PerSpace<State> spaces_{context_};
  std::list<SpaceReplica*> logged_;  // those with log bytes, by the age of their first record
  std::vector<SpaceReplica*> queued_;
  std::vector<Written> in_flight_;
  Micros retry_at_ = never;
  Micros pause_{0};
  bool may_retry_ = false;
};

}  // namespace rejoin::node
