#include "space/log.h"

#include <algorithm>
#include <utility>

#include "rejoin/crdt/assert.h"
#include "space/sync_window.h"

namespace rejoin::node {

namespace {
constexpr Micros storage_pause_max = std::chrono::seconds(5);
// However small a cell is, a checkpoint takes several hundred bytes for it. So the queue's limit
// also bounds the number of changed cells, and a checkpoint is due at a fraction of that number.
constexpr std::size_t queue_bytes_per_dirty_cell = 128;
constexpr std::size_t checkpoints_per_full_queue = 4;
// A few logs are bounded well enough by `checkpoint_log_bytes` each.
constexpr std::size_t logs_without_total_limit = 4;
constexpr std::size_t cache_bytes_per_log_byte = 8;

std::size_t dirty_cell_bytes(const Document& document) {
  return is_paged(document) ? document.dirty_count() * queue_bytes_per_dirty_cell : 0;
}
}  // namespace

void Log::add(SpaceReplica& space, SpaceRecord record) {
  last_gate_ = queue_.add(std::move(record));
  space.set_gate(last_gate_);
  note_record(true);
}

void Log::add(SpaceReplica& space, RecordKind kind, std::string bytes) {
  grow(space, bytes.size());
  queue_.add(LogRecord{space.name, kind, std::move(bytes), space.history.is_kept()});
  join_batch(space);
  dirty_bytes_ = std::max(dirty_bytes_, dirty_cell_bytes(space.document));
  // After a transfer its sender waits for the word that it is kept.
  note_record(kind == RecordKind::delta || space.name == members_space ||
              space.name == devices_space);
}

void Log::add_own(SpaceReplica& space, const EventPtr& event) {
  add(space, RecordKind::event, event->encoded());
  if (space.name != local_space) last_gate_ = queue_.end();  // no message reveals that one
  space.set_gate(queue_.end());
  space.keep_back(queue_.end(), event);
}

void Log::retires(SpaceReplica& space) {
  last_gate_ = queue_.end();
  space.set_retired_gate(last_gate_);
}

void Log::checkpoint(SpaceReplica& space, bool whole) {
  spaces_[space].checkpoint_due = true;
  spaces_[space].whole_checkpoint_due |= whole;
  join_batch(space);
  note_record(true);
}

Position Log::stage(const SpaceReplica& space, StoredCells cells, bool restarts) {
  const std::string name = staging_name(space.name);
  if (restarts) {
    queue_.drop(name);
    queue_.add(SpaceRecord{name, space.document.self()});
  }
  const Position position = queue_.add(CellsRecord{name, std::move(cells)});
  note_record(true);
  return position;
}

Position Log::drop_staged(const SpaceReplica& space) {
  const Position position = queue_.drop(staging_name(space.name));
  note_record(true);
  return position;
}

Position Log::adopt_staged(SpaceReplica& space, StoredCells cells) {
  queue_.add(MoveRecord{staging_name(space.name), space.name});
  queue_.add(SpaceRecord{space.name, space.document.self(), context_.clock.last()});
  spaces_[space].was_replaced = true;
  checkpoint(space);
  return queue_.add(CellsRecord{space.name, std::move(cells)});
}

CheckpointRecord Log::make_checkpoint(SpaceReplica& space) {
  State& state = spaces_[space];
  Document& document = space.document;
  // If the cells cannot be loaded, the host asks for a whole checkpoint again.
  const bool is_whole = std::exchange(state.whole_checkpoint_due, false) &&
                        catch_load_error([&] { document.make_all_dirty(); }).ok();
  // A history follows the cells through their changes. Those of an adopted copy are not among them.
  const bool can_be_followed = !std::exchange(state.was_replaced, false) || is_whole;
  CheckpointRecord record{space.name,
                          document.header(),
                          {},
                          context_.clock.last(),
                          document.hash(),
                          is_whole,
                          space.history.is_kept() && can_be_followed};
  state.checkpoint_due = false;
  record.dirty_cells.reserve(document.dirty_count());
  document.take_dirty(
      [&](Document::StoredCell cell) { record.dirty_cells.push_back(std::move(cell)); });
  if (is_paged(document)) {
    queue_.add(
        CellsRecord{space.name, take_index_changes(document, record.header, record.dirty_cells)});
  }
  truncate(space);
  return record;
}

void Log::grow(SpaceReplica& space, std::size_t bytes) {
  State& state = spaces_[space];
  if (state.log_bytes == 0 && bytes > 0) state.place = logged_.insert(logged_.end(), &space);
  state.log_bytes += bytes;
  log_bytes_ += bytes;
}

void Log::truncate(const SpaceReplica& space) {
  State& state = spaces_[space];
  if (state.log_bytes > 0) logged_.erase(state.place);
  log_bytes_ -= std::exchange(state.log_bytes, 0);
}

// Many short logs would fill the cache with cells that cannot be evicted, and then all need a
// checkpoint at once. Instead, each batch truncates about as much as it appends.
void Log::checkpoint_oldest() {
  if (!context_.paged.cache || logged_.size() <= logs_without_total_limit) return;
  const std::size_t limit = std::max(options().checkpoint_log_bytes,
                                     context_.paged.cache->bytes_max / cache_bytes_per_log_byte);
  std::size_t truncated = 0;
  for (SpaceReplica* space : logged_) {
    if (log_bytes_ - truncated <= limit || truncated > 2 * queue_.bytes()) break;
    truncated += spaces_[*space].log_bytes;
    spaces_[*space].checkpoint_due = true;
    join_batch(*space);
  }
}

void Log::note_record(bool is_urgent) {
  uses_.window.note_record(queue_.bytes());
  if (is_urgent) uses_.window.end();
}

void Log::join_batch(SpaceReplica& space) {
  if (std::exchange(spaces_[space].queued, true)) return;
  queued_.push_back(&space);
}

std::shared_ptr<const PersistBatch> Log::take_batch() {
  if (queue_.in_flight()) {
    return std::exchange(may_retry_, false) ? queue_.flight() : nullptr;
  }
  if (!queue_.has_next() && queued_.empty()) return nullptr;
  if (uses_.window.is_open()) return nullptr;
  uses_.window.note_batch(queue_.end());
  checkpoint_oldest();
  std::vector<CheckpointRecord> checkpoints;
  for (SpaceReplica* space : std::exchange(queued_, {})) {
    State& state = spaces_[*space];
    Document& document = space->document;
    state.queued = false;
    state.checkpoint_due |=
        dirty_cell_bytes(document) > options().persist_queue_bytes_max / checkpoints_per_full_queue;
    if (state.log_bytes >= options().checkpoint_log_bytes || state.checkpoint_due) {
      checkpoints.push_back(make_checkpoint(*space));
    }
    in_flight_.push_back(Written{space, document.clock()});
  }
  dirty_bytes_ = 0;
  if (context_.paged.cache) cached_before_flight_ = context_.paged.cache->bytes;
  return queue_.begin(std::move(checkpoints));
}

bool Log::is_full() const {
  const std::size_t queue_max = options().persist_queue_bytes_max;
  if (queue_.bytes() > queue_max || (queue_.in_flight() && dirty_bytes_ > queue_max)) return true;
  // Small cells take several times the memory of their events, and stay until a checkpoint.
  const CellCache* cache = context_.paged.cache.get();
  return cache != nullptr && queue_.in_flight() && cache->bytes > cache->bytes_max &&
         cache->bytes > cached_before_flight_ + queue_max;
}

std::optional<std::vector<Log::Written>> Log::ended(std::uint64_t ticket, const Status& outcome) {
  REJOIN_ASSERT(queue_.in_flight() && queue_.flight()->ticket == ticket);
  if (!outcome.ok()) {
    ++counters().storage_failures;
    pause_ = std::clamp(pause_ * 2, options().storage_retry_after, storage_pause_max);
    retry_at_ = now() + pause_;
    if (limit("storage", notice_interval)) {
      notice(Notice::Kind::storage_failed, "", "", outcome.error().to_string());
    }
    return std::nullopt;
  }
  pause_ = Micros{0};
  queue_.succeeded();
  for (const Written& written : in_flight_) {
    if (is_paged(written.space->document)) confirm_checkpoint(written.space->document);
  }
  return std::exchange(in_flight_, {});
}

bool Log::awaits_checkpoint(const SpaceReplica& space) const {
  return spaces_[space].checkpoint_due ||
         std::ranges::count(in_flight_, &space, &Written::space) > 0;
}

bool Log::is_durable(const SpaceReplica& space, const Dot& write) const {
  if (space.document.retired().includes(write)) return space.retired_gate() <= durable();
  return space.durable_part().includes(write);
}

void Log::drop(const SpaceReplica& space) {
  queue_.drop(space.name);
  drop_staged(space);
}

void Log::on_close(const SpaceReplica& space) {
  truncate(space);
  std::erase(queued_, &space);
  std::erase_if(in_flight_, [&](const Written& written) { return written.space == &space; });
}

void Log::tick() {
  if (retry_at_ > now()) return;
  retry_at_ = never;
  may_retry_ = true;
}

}  // namespace rejoin::node
