// The records of the timetable (state/expiries.h) in three orders, as one sorted set of keys.
//
// The set starts in memory. Once it is stored, its keys are index cells of a paged document
// (docs/internals/formats.md), and memory holds only the changes since the last durable checkpoint.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "host/paging.h"

namespace rejoin {

// Functions that read the source throw LoadError. Changes never read it.
class ExpiryIndex {
 public:
  static constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();
  static constexpr std::string_view prefix{"\0e", 2};  // of all keys

  // ---- Keys. `path` is the stored key of a record, relative to the timetable ----
  static std::string by_time(std::int64_t due, std::string_view path = {});
  // Of copies, the newest first. `sequence` is that of the write that made the copy.
  static std::string by_age(std::int64_t since, Sequence sequence, std::string_view path = {});
  static std::string by_mirror(const StateHash& mirror, std::int64_t until,
                               std::string_view path = {});
  static std::string_view path_in(std::string_view key);
  static std::int64_t due_in(std::string_view key);  // of by_time(); `never` if it is empty

  // The keys from `from` up to but excluding `end`.
  struct Range {
    std::string from;
    std::string end;
  };
  static Range due_within(std::int64_t first, std::int64_t last) {
    return {by_time(first), by_time(last + 1)};
  }
  static Range all_copies();

  // Reads a range in small batches. It may return a key that was erased after the scan began.
  class Scan {
   public:
    Scan(const ExpiryIndex& index, Range range) : index_(index), rest_(std::move(range)) {}
    bool next(std::string& key);

   private:
    const ExpiryIndex& index_;
    Range rest_;
    std::vector<std::string> batch_;  // the next key is last
  };
  std::string first_in(const Range& range) const;  // empty if there is none

  // ---- Changes ----
  void insert(const std::string& key);
  void erase(const std::string& key);
  void note_write(const Dot& dot) { writes_.advance(dot); }
  const Clock& writes() const { return writes_; }  // includes the dots of all records

  // ---- Without reading the source. Until refresh(), these may describe an erased key ----
  std::int64_t first_due() const { return first_due_; }
  std::int64_t next_due() const { return due_in(next_.key); }  // after the time of set_time()
  bool has_copies() const { return !first_copy_.key.empty(); }
  void set_time(std::int64_t now);
  void refresh();

  // ---- Storing ----
  bool is_stored() const { return source_ != nullptr; }
  void start_storing(CellSource& source) { source_ = &source; }  // it has none of the keys yet
  void open(CellSource& source);
  void save(StoredCells& index_cells);
  void confirm();  // the source shows what save() returned
  static Document::StoredCell writes_cell(const Clock& writes);

 private:
  struct Change {
    bool is_present = false;
    bool may_be_stored = false;
    bool is_saved = false;
  };
  // The least key of a range.
  struct Least {
    Range range;
    std::string key = {};   // empty if there is none
    bool is_stale = false;  // then no key of the range is less than `key`
  };

  std::vector<std::string> read(const Range& range, std::size_t count) const;

  CellSource* source_ = nullptr;
  std::map<std::string, Change, std::less<>> changes_;
  Clock writes_;
  Least first_{due_within(0, never - 1)};
  Least next_{due_within(1, never - 1)};
  Least first_copy_{all_copies()};
  std::int64_t first_due_ = never;  // every read of the document needs it
};

}  // namespace rejoin
