#include "index/checkpoint_index.h"

#include <algorithm>

#include "index/expiry_index.h"
#include "index/score_index.h"

namespace rejoin {

namespace {

constexpr std::size_t entry_overhead_keys = 8;
// The journal has room for twice this fraction of the live cells. A peer that lacks more costs a
// scan of all cells, which is then at most a constant factor more work.
constexpr std::size_t live_cells_per_journal_key = 4;

}  // namespace

bool dense_includes(const std::vector<Sequence>& clock, const std::vector<Sequence>& other) {
  for (std::size_t i = 0; i < other.size(); ++i) {
    if (other[i] > (i < clock.size() ? clock[i] : 0)) return false;
  }
  return true;
}

void CheckpointIndex::open(const RootSummary& root, std::string_view header) {
  root_ = root;
  durable_ = {root.journal.end - 1, root.link, std::string(header)};
  collected_end_ = root.garbage.first;
  for (const KnownWriter& writer : writers_) saved_clock_.push_back(writer.clock);
}

std::optional<std::string> CheckpointIndex::read_entry(const std::string& key) const {
  const auto pending = pending_entries_.find(key);
  return pending == pending_entries_.end() ? read_cell(source_, key) : pending->second;
}

// ---- Checkpoints ----

void CheckpointIndex::checkpoint(const std::string& header, const StoredCells& dirty_cells,
                                 const RootSummary& totals, StoredCells& index_cells) {
  REJOIN_ASSERT(!pending_);
  root_.header = totals.header;
  root_.state = totals.state;
  root_.live = totals.live;
  root_.touches = totals.touches;
  root_.content_bytes = totals.content_bytes;
  root_.had_bounded_counter = totals.had_bounded_counter;

  for (auto& [number, bytes] : std::exchange(rewritten_garbage_, {})) {
    if (number >= collected_end_) index_cells.push_back({GarbageEntry::key(number), bytes});
  }
  for (; root_.garbage.first < collected_end_; ++root_.garbage.first) {
    index_cells.push_back({GarbageEntry::key(root_.garbage.first), {}});
  }
  GarbageEntry::append(writers_.clock(), std::exchange(garbage_keys_, {}), root_.garbage,
                       index_cells);
  append_journal(header, dirty_cells, index_cells);

  for (const auto& [key, bytes] : index_cells) {
    const bool is_entry = key.starts_with('\0') && !key.starts_with(ExpiryIndex::prefix) &&
                          !key.starts_with(ScoreIndex::prefix);
    if (is_entry && !bytes.empty()) pending_entries_[key] = bytes;
  }
  index_cells.push_back(root_.cell());
  pending_ = {root_.journal.end - 1, root_.link, header};
}

void CheckpointIndex::append_journal(const std::string& header, const StoredCells& dirty_cells,
                                     StoredCells& index_cells) {
  const std::uint64_t number = root_.journal.end++;
  const auto drop_until = [&](std::uint64_t first) {
    for (; root_.journal.first < first; ++root_.journal.first) {
      index_cells.push_back({JournalEntry::key(root_.journal.first), {}});
    }
    root_.journal_middle = number;
    root_.journal_keys = 0;
  };
  const std::size_t half = std::max(journal_keys_min_, root_.live / live_cells_per_journal_key);
  // Most steps of a merge change nothing, and must not displace the entries that a copy needs.
  const std::size_t weight = dirty_cells.empty() ? 1 : dirty_cells.size() + entry_overhead_keys;
  const bool is_kept = !std::exchange(is_journal_void_, false) && weight <= 2 * half;
  if (!is_kept) {
    drop_until(number);
    root_.journal.first = root_.journal_middle = root_.journal.end;
  } else if (root_.journal_keys > half) {
    drop_until(root_.journal_middle);
  }

  JournalEntry entry{root_.link, hash_bytes(header).low, 0, {}, {}};
  saved_clock_.resize(writers_.size());
  for (ReplicaIndex r = 0; r < writers_.size(); ++r) {
    const Sequence before = std::exchange(saved_clock_[r], writers_[r].clock);
    if (before != saved_clock_[r]) entry.advanced_from.push_back({r, before});
  }
  if (is_kept) {
    for (const auto& [key, bytes] : dirty_cells) {
      entry.keys.push_back(key);
      if (!is_segment_key(key)) entry.bytes += node_overhead_bytes + bytes.size();
    }
    entry.bytes += segment_bytes_;
    for (const auto& [key, bytes] : index_cells) entry.keys.push_back(key);
    std::ranges::sort(entry.keys);
    root_.journal_keys += weight;
  }
  std::string encoded = entry.encoded();
  root_.link = hash_bytes(encoded).low;
  if (is_kept) index_cells.push_back({JournalEntry::key(number), std::move(encoded)});
}

bool CheckpointIndex::confirm() {
  if (!pending_) return false;
  durable_ = *std::move(pending_);
  pending_.reset();
  pending_entries_.clear();
  return true;
}

// ---- Journal ----

void CheckpointIndex::note_renumbering() {
  for (ReplicaIndex r = 0; r < saved_clock_.size(); ++r) {
    saved_clock_[r] = std::min(saved_clock_[r], writers_[r].clock);
  }
  clear_journal();
}

bool CheckpointIndex::for_each_entry_since(const std::vector<Sequence>& since,
                                           FunctionRef<bool(JournalEntry&)> visit) const {
  if (is_journal_void_) return false;
  std::vector<Sequence> clock = saved_clock_;
  for (std::uint64_t number = root_.journal.end; !dense_includes(since, clock);) {
    if (number-- == root_.journal.first) return false;
    const std::optional<std::string> bytes = read_entry(JournalEntry::key(number));
    if (!bytes) return false;
    JournalEntry entry = JournalEntry::decode(*bytes);
    for (const LocalDot& dot : entry.advanced_from) {
      if (dot.replica < clock.size()) clock[dot.replica] = dot.sequence;
    }
    if (!visit(entry)) return false;
  }
  return true;
}

// ---- Garbage ----

std::optional<std::vector<std::string>> CheckpointIndex::ripe_garbage(std::uint64_t number,
                                                                      const Clock& stable) const {
  if (number >= root_.garbage.end) return std::nullopt;
  const std::optional<std::string> bytes = read_entry(GarbageEntry::key(number));
  GarbageEntry entry = bytes ? GarbageEntry::decode(*bytes) : GarbageEntry();
  const bool is_ripe = std::ranges::all_of(entry.clock, [&](const auto& write) {
    return write.second <= std::max(stable.get(write.first), writers_.retired().get(write.first));
  });
  return is_ripe ? std::optional(std::move(entry.keys)) : std::nullopt;
}

void CheckpointIndex::filter_garbage(FunctionRef<bool(const std::string&)> is_kept) {
  for (std::uint64_t number = collected_end_; number < root_.garbage.end; ++number) {
    const std::optional<std::string> bytes = read_entry(GarbageEntry::key(number));
    if (!bytes) continue;
    GarbageEntry entry = GarbageEntry::decode(*bytes);
    if (std::erase_if(entry.keys, [&](const std::string& key) { return !is_kept(key); }) > 0) {
      rewritten_garbage_[number] = entry.encoded();
    }
  }
}

}  // namespace rejoin
