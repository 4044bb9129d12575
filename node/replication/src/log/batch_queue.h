// Group commit: collects the records of all spaces into one batch while another is being written.
//
// With CoreOptions::sync_every, the first record of a batch opens a sync window, and the batch
// waits until the window closes. Anything that must not wait closes it early.
#pragma once

#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "common/context.h"
#include "log/position.h"
#include "store/storage.h"

namespace rejoin::node {

struct DropRecord {
  std::string space;  // its queued records are discarded too
};
using Record = std::variant<SpaceRecord, LogRecord, CellsRecord, MoveRecord, DropRecord>;

// What a document's changed cells count against `persist_queue_bytes_max`.
std::size_t dirty_cell_bytes(const Document& document);

class BatchQueue : Part {
 public:
  using Part::Part;

  // ---- Positions ----
  Position next() const { return last_ticket_ + 1; }  // of a record that is added now
  Position durable() const { return durable_; }
  // The durability barrier for a message about several spaces (replica/replica.h).
  Position barrier() const { return barrier_; }
  void raise_barrier() { barrier_ = next(); }

  // ---- The next batch ----
  void add(Record record);
  // The next batch has grown, or needs a checkpoint. `dirty_bytes` are those of one space.
  void note_work(std::size_t dirty_bytes);
  std::size_t bytes() const { return next_bytes_ + flight_bytes_; }
  bool has_records() const { return !next_.empty(); }
  // Whether writes must be refused, given records and changed cells that are not yet counted.
  bool is_full(std::size_t more_bytes, std::size_t dirty_bytes) const;

  // ---- The sync window ----
  bool is_window_open() const { return window_ends_at_ != never; }
  bool is_held_by_window(Position barrier) const { return is_window_open() && barrier == next(); }
  void close_window() { window_ends_at_ = never; }

  // ---- The batch in flight ----
  bool is_writing() const { return flight_ != nullptr; }
  bool is_failing() const { return backoff_ > Micros{0}; }
  // A checkpoint replaces its space's log records in the same batch. The caller may fill in
  // checkpoints and cells afterwards.
  std::shared_ptr<PersistBatch> begin(std::vector<CheckpointRecord> checkpoints);
  // The batch in flight, once after each failure and its backoff; otherwise null.
  std::shared_ptr<const PersistBatch> take_retry();
  // Returns whether the batch is durable.
  bool end(std::uint64_t ticket, const Status& outcome);

  void tick();
  Micros deadline() const { return std::min(retry_at_, window_ends_at_); }

 private:
  void queue(SpaceRecord record);
  void queue(LogRecord record);
  void queue(CellsRecord record);
  void queue(MoveRecord record) { next_.moved.push_back(std::move(record)); }
  void queue(DropRecord record);

  PersistBatch next_;
  std::size_t next_bytes_ = 0;
  std::size_t dirty_bytes_ = 0;  // the most of any space in the next batch
  bool has_work_ = false;
  Micros window_ends_at_ = never;

  std::shared_ptr<PersistBatch> flight_;
  std::size_t flight_bytes_ = 0;
  std::size_t cached_before_flight_ = 0;
  Micros retry_at_ = never;
  Micros backoff_{0};
  bool may_retry_ = false;

  Position last_ticket_ = 0;
  Position durable_ = 0;
  Position barrier_ = 0;
};

}  // namespace rejoin::node
