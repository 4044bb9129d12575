// Whose wall clock is wrong, as far as those of all who are heard tell.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "catalog/driver.h"
#include "links/hellos.h"

namespace rejoin::node {

// A wall clock as it was seen. `base` is what it shows less the monotonic clock here: it stays the
// same while that clock does not jump, whatever ours does.
struct ShownClock {
  std::string node;
  std::int64_t base;
};
// The one in the middle is right when more than half of all agree with it. Else nobody can tell,
// and those ahead are named: of two writes that do not see each other theirs win.
std::vector<ClockFlaw> judge(std::vector<ShownClock> clocks, std::chrono::milliseconds apart_max);

class WallClocks : Part {
 public:
  struct Uses {
    const Catalog& catalog;
    DormantIndex& dormant;
    Driver& driver;
    Hellos& hellos;
    PeerTable& peers;
  };
  WallClocks(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // What a peer says that its clock shows. `asked`: it came with an answer, and so was not long
  // under way.
  void note(const Peer& peer, std::uint64_t wall_millis, bool asked);
  // A peer that does not state its clock is judged by the times of its events.
  void note_event_time(const Peer& writer, std::int64_t base);
  // After our own clock has jumped or drifted, others are told, and say what theirs shows.
  void watch_own();
  // Where others wrote just now by the clock here, it is right.
  void compare_with_events(const Replica& space);

  std::vector<ClockFlaw> wrong(Now at) const;
  std::vector<std::string> repaired(Now at) const;

 private:
  const Uses uses_;

  struct Told {
    Micros right_since = never;
    std::string what;  // since then
    bool is_certain = false;
  };
  void judge_all();
  void tell(const std::string& node, bool is_right, const std::string& what);
  // Whether such a clock shows about the same as ours.
  bool shows_same(std::int64_t base) const;
  // Others show the same: our own writes go by the clock again, if it was ahead before.
  void confirm();

  std::map<std::string, Told> told_;      // of nodes whose clock was found to be wrong
  std::optional<std::int64_t> own_told_;  // our clock's base when peers were told of it last
};

}  // namespace rejoin::node
