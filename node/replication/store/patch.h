// A patch is a set of changed cells that lies over the stored cells of a space. It makes a change
// of any size atomic, with disk space in proportion to the change.
//
// The patch is stored under a name of its own. It is part of the space from the commit that writes
// `mark_key` to the space, until its cells have been folded in and that key is removed.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "store/storage.h"

namespace rejoin::node::patch {

inline constexpr std::string_view mark_key("\0m", 2);

inline std::string name_for(const std::string& space) { return staging_name(staging_name(space)); }
// A cell of a patch has a prefix, so that it can stand for a deleted one.
inline std::string encode(std::string_view cell) { return '\1' + std::string(cell); }
inline std::string_view decode(std::string_view stored) { return stored.substr(1); }

}  // namespace rejoin::node::patch

namespace rejoin::node {

// The cells of a space with those of its patch, and without the mark. Thread-safe.
class PatchedCells final : public CellSource {
 public:
  PatchedCells(CellStore& store, const std::string& space)
      : base_(store.cells_of(space)), patch_(store.cells_of(patch::name_for(space))) {}

  Status scan(std::string_view from, const Visitor& visit) override {
    return scan_with(&CellSource::scan, from, visit);
  }
  Status scan_cached(std::string_view from, const Visitor& visit) override {
    return scan_with(&CellSource::scan_cached, from, visit);
  }

  CellSource& base() const { return *base_; }
  CellSource& patch() const { return *patch_; }
  void note_folded() { is_folded_ = true; }  // the patch may be dropped from now on

 private:
  using Scan = Status (CellSource::*)(std::string_view, const Visitor&);
  Status scan_with(Scan read, std::string_view from, const Visitor& visit);

  const std::shared_ptr<CellSource> base_;
  const std::shared_ptr<CellSource> patch_;
  std::atomic<bool> is_folded_ = false;
};

// The cells of a space as of its last commit. They are PatchedCells if it has the mark.
Result<std::shared_ptr<CellSource>> committed_cells(CellStore& store, const std::string& space);

}  // namespace rejoin::node
