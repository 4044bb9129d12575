// The cursors of SCAN.
//
// A scan lists keys by name. A cursor must be a small integer, so it consists of a hash of the next
// name, and the number of a window of names that this node has listed ahead. Without that window,
// as on another node, the name is searched for by its hash.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace rejoin::node::redis {

struct KeyPage {
  std::vector<std::string> names;
  std::optional<std::string> next;  // the first name of the next page
};

class KeyCursors {
 public:
  struct Window {
    KeyPage page;
    std::string prefix;  // of the scan's pattern
    std::uint64_t number = 0;
  };
  struct Position {
    const Window* window;  // valid until the next add()
    std::size_t index;     // in its names, or their count for `next`
  };

  KeyCursors();
  Position add(KeyPage page, std::string_view prefix);  // may forget the oldest windows
  std::optional<Position> find(std::uint64_t cursor, std::string_view prefix) const;

  static std::uint64_t cursor_at(Position position);  // 0 at the end of the scan
  static bool points_to(std::uint64_t cursor, std::string_view name);

 private:
  std::deque<Window> windows_;
  std::size_t bytes_ = 0;
  std::uint64_t last_number_;
};

}  // namespace rejoin::node::redis
