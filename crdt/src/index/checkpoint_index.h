// The part of a paged document's index that follows its checkpoints: a journal of the keys that
// each one changed, and a queue of the cells that have tombstones.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "index/index_cells.h"
#include "values/function_ref.h"
#include "writers/writers.h"

namespace rejoin {

// For clocks by replica number.
bool dense_includes(const std::vector<Sequence>& clock, const std::vector<Sequence>& other);

// Functions that read the source throw LoadError.
class CheckpointIndex {
 public:
  CheckpointIndex(CellSource& source, const Writers& writers, std::size_t journal_keys_min)
      : source_(source), writers_(writers), journal_keys_min_(journal_keys_min) {}

  void open(const RootSummary& root, std::string_view header);

  // ---- Checkpoints ----

  std::uint64_t next_checkpoint() const { return root_.journal.end; }
  std::uint64_t durable() const { return durable_.number; }
  const std::vector<Sequence>& saved_clock() const { return saved_clock_; }  // of the last one
  // Adds the entries and the root summary to `index_cells`. `totals` describes the state.
  void checkpoint(const std::string& header, const StoredCells& dirty_cells,
                  const RootSummary& totals, StoredCells& index_cells);
  std::optional<std::string> stored_header() const {
    return pending_ || durable_.header.empty() ? std::nullopt : std::optional(durable_.header);
  }
  bool confirm();  // false if no checkpoint is pending

  // ---- Journal ----

  // Visits the entries that contain all checkpointed writes beyond `since`, the newest first.
  // Returns false if some of them were dropped, or if `visit` returned false.
  bool for_each_entry_since(const std::vector<Sequence>& since,
                            FunctionRef<bool(JournalEntry&)> visit) const;
  // The segments in the next checkpoint take so much memory.
  void note_segments(std::size_t bytes) { segment_bytes_ = bytes; }
  void note_renumbering();
  void clear_journal() { is_journal_void_ = true; }
  Result<CopyPage> copy_page(const std::string& position, std::size_t bytes) const;

  // ---- Garbage ----

  void note_garbage(std::string key) { garbage_keys_.push_back(std::move(key)); }
  bool has_garbage() const { return collected_end_ < root_.garbage.end; }
  EntryRange garbage() const { return {collected_end_, root_.garbage.end}; }
  std::size_t collected_count() const { return collected_end_ - root_.garbage.first; }
  // The keys of an entry, if there is one and `stable` includes its clock.
  std::optional<std::vector<std::string>> ripe_garbage(std::uint64_t number,
                                                       const Clock& stable) const;
  void pop_garbage() { ++collected_end_; }
  void filter_garbage(FunctionRef<bool(const std::string&)> is_kept);

 private:
  struct Checkpoint {
    std::uint64_t number = 0;
    std::uint64_t link = 0;
    std::string header;  // empty: there is none
  };
  struct CopyPosition;
  class PageWriter;

  std::optional<std::string> read_entry(const std::string& key) const;
  void append_journal(const std::string& header, const StoredCells& dirty_cells,
                      StoredCells& index_cells);
  bool descends_from(std::uint64_t checkpoint, std::uint64_t link) const;
  bool copy_changes(CopyPosition& position, PageWriter& page) const;

  CellSource& source_;
  const Writers& writers_;
  const std::size_t journal_keys_min_;

  RootSummary root_;  // of the last checkpoint
  Checkpoint durable_;
  std::optional<Checkpoint> pending_;
  std::map<std::string, std::string> pending_entries_;  // that the source may not show yet
  std::vector<Sequence> saved_clock_;
  bool is_journal_void_ = false;
  std::size_t segment_bytes_ = 0;

  std::uint64_t collected_end_ = 1;
  std::vector<std::string> garbage_keys_;
  std::map<std::uint64_t, std::string> rewritten_garbage_;
};

}  // namespace rejoin
