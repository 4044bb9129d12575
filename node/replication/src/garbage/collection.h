// Garbage collection: what is stable, and what may go for it. Tombstones go when every member has
// seen them; what orders elements, and tells of resets and of removals that win, when every member
// has kept it for `forget_after`.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>

#include "garbage/stable_clock.h"
#include "peers/kept_clock.h"
#include "tables.h"

namespace rejoin::node {

class Collection : Part {
 public:
  struct Uses {
    Census& census;
    Exchange& exchange;
    IdleLinks& idle;
    Log& log;
    Membership& membership;
    Peers& peers;
    Reports& reports;
    Retirement& retirement;
    Spaces& spaces;
    Timers& timers;
    Visibility& visibility;
  };
  Collection(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  // The peer keeps all of this, as a complete report of it says, or as it was found to agree.
  void note_kept(SpaceReplica& space, const Peer& peer, const Clock& durable);
  // On a device, which collects only within what its hub has found stable.
  void note_stable(SpaceReplica& space, const Clock& stable);
  // A rebase adopts sequences whole, with tombstones that may have been collected here before.
  void note_rebased(SpaceReplica& space);
  void look_soon(SpaceReplica& space);
  // What is due; gives when to look again.
  void run(SpaceReplica& space);
  Micros deadline(const SpaceReplica& space) const {
    return std::min({spaces_[space].look_at, spaces_[space].ripe_at, spaces_[space].away_at});
  }

  // Up to where every member has kept it for long.
  const Clock& stable(const SpaceReplica& space) const { return spaces_[space].stable.clock(); }
  // Core::set_stability_mark()
  void set_mark(SpaceReplica& space);
  bool is_mark_stable(const SpaceReplica& space) const {
    return stable(space).includes(spaces_[space].mark);
  }
  // The members that have held up garbage collection or expiry for `member_away_after`.
  std::vector<std::string> blockers() const;
  // Ids were left out of the document's clock: out of all others, too.
  void leave_out(SpaceReplica& space, const std::function<void(Clock&)>& drop);
  // It is not known what the peer keeps.
  void doubt(const SpaceReplica& space, const Peer& peer);
  template <class Visit>
  void for_each_clock(const SpaceReplica& space, const Peer& peer, Visit visit) {
    Link* link = links_.find(space, peer);
    if (!link) return;
    visit(link->kept);
  }

 private:
  const Uses uses_;

  struct State {
    Micros look_at = never;
    Micros ripe_at = never;  // the same, for what all have kept for long enough
    Micros away_at = never;  // the same, for a member that is silent: nothing else would tell
    Micros looked_at{-1};
    Clock seen_by_all;      // up to where tombstones are gone
    Clock seen_by_present;  // but for members that are away
    StateHash retired;      // what these leave out
    StableClock stable;
    Clock mark;
    bool has_new_garbage = false;  // note_stable(), note_rebased()
    Micros ask_at = never;         // ask_hub()
  };
  struct Link {
    // The durable clock of its last complete report that we have caught up with: below it nothing
    // of what it wrote is news to us.
    KeptClock kept;
    bool has_kept = false;
  };

  void collect(SpaceReplica& space);
  bool load_stored_garbage(SpaceReplica& space, const Clock& seen_by_all);
  // Whether there is something that goes only when all members have kept what is there for long.
  bool waits_for_all(const SpaceReplica& space) const;
  bool is_awaited_by_devices(const SpaceReplica& space) const;
  // On a device that has garbage: asks from time to time what is stable.
  void ask_hub(SpaceReplica& space);
  bool has_devices(const SpaceReplica& space) const;
  Micros patience(const SpaceReplica& space) const;
  bool is_held_up_by(const SpaceReplica& space, const std::string& member) const;
  void tell_of_absence(const SpaceReplica& space, const std::string& member);

  PerSpace<State> spaces_{context_};
  PerLink<Link> links_{context_};
};

}  // namespace rejoin::node
