// A partial copy has only what a replica with a given clock lacks: the cells with later writes, and
// all cells below a later subtree removal. It has no index.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "formats/stored_header.h"
#include "host/paging.h"

namespace rejoin {

// Subtrees, by their stored keys.
class Subtrees {
 public:
  void add(const std::string& key);
  bool contains(std::string_view key) const;
  void forget_before(std::string_view key);  // those that end before it
  const std::set<std::string, std::less<>>& roots() const { return roots_; }  // not nested

 private:
  std::set<std::string, std::less<>> roots_;
};

// `base` is a clock by replica number. A cell that cannot be parsed counts as having such writes.
bool has_writes_beyond(std::string_view key, std::string_view bytes, const Writers& writers,
                       const std::vector<Sequence>& base);

// The same for only the subtree removals that are stored with a cell.
bool has_removals_beyond(std::string_view bytes, const std::vector<Sequence>& base);

class PartialCopy {
 public:
  PartialCopy(StoredHeader header, const Clock& base);

  // False if tombstones that the base lacks were collected.
  bool is_possible() const { return is_possible_; }
  // The cells above `key` must have been passed to one of these before.
  bool contains(std::string_view key, std::string_view bytes);
  void read_above(CellSource& source, std::string_view key);

  // The position of a partial copy is the base, and the position in the cells.
  static std::string position(const Clock& base, std::string_view in_cells);
  // Removes the base from a position, and returns it. Unset for a position of a complete copy.
  static std::optional<Clock> take_base(std::string_view& position);

 private:
  void note_removals(std::string_view key, std::string_view bytes);

  Writers writers_;
  std::vector<Sequence> base_;
  Subtrees removed_;
  std::set<std::string, std::less<>> read_;
  bool is_possible_;
};

}  // namespace rejoin
