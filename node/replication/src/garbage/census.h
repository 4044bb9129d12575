// What is stable among members that do not all hear each other: a star, a line, a large overlay.
//
// Whoever has something to collect begins a census, and neighbours pass its tally on. A tally
// counts only once all that its sender had is durable here, and a member enters the next round when
// all are in its own. So, of what this node had when it entered the first round:
//
//   all in round 1   every member's process is known, and nobody listens to earlier ones any more
//   all in round 2   all have it for good, and what they wrote without it is here
//   all in round 3   these processes lived until then: no later one can have got just a part of it
//
// No clocks are gathered, nobody leads, members need never be connected all at once, and may
// restart, join and leave meanwhile. Why it is enough: docs/internals/replication.md, "Garbage collection".
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "garbage/stable_clock.h"
#include "garbage/tally.h"
#include "tables.h"

namespace rejoin::node {

class Census : Part {
 public:
  struct Uses {
    Collection& collection;
    Holdings& holdings;
    Log& log;
    Membership& membership;
    Peers& peers;
    Retirement& retirement;
    Sender& sender;
    Spaces& spaces;
    Timers& timers;
    Visibility& visibility;
  };
  Census(Context& context, const Uses& uses);

  // ---- Who takes part ----
  // `options.members` are others.
  void members_changed();
  void set_takes_part(const Peer& peer, bool takes) { peers_[peer].takes_part = takes; }
  // From its summary. 0: there is a member that it does not hear.
  void note_view(const Peer& peer, std::uint64_t view);
  // Members' own reports will not tell what is stable.
  bool is_needed(const SpaceReplica& space) const;
  // The peer does not have the space, so this node answers for it.
  void note_lacks(SpaceReplica& space, const Peer& peer);
  bool was_lacked(const SpaceReplica& space) const { return spaces_[space].was_lacked; }
  // The peer is heard again, or is found to have the space: a census may wait for it.
  void greet(const SpaceReplica& space, const Peer& peer);

  // ---- Taking one ----
  // One is to begin then, or as soon after as the last allows; `never`: none is.
  void want(SpaceReplica& space, Micros when);
  void on_census(const Peer& peer, transport::Census& message);
  bool has_long_waited_for(const SpaceReplica& space, const std::string& member) const;
  void run(SpaceReplica& space);  // what is due
  Micros deadline(const SpaceReplica& space) const { return spaces_[space].due; }

  // ---- What the last complete one found ----
  // Null where there was none.
  const StableClock::Kept* kept(const SpaceReplica& space) const;
  // The same, once.
  std::optional<StableClock::Kept> take_kept(const SpaceReplica& space);
  bool is_written_under(const SpaceReplica& space, const ReplicaId& id) const;
  // Until when members that are not heard here count as there all the same.
  Micros vouches_until(const SpaceReplica& space) const;
  void leave_out(const SpaceReplica& space, const std::function<void(Clock&)>& drop);

 private:
  const Uses uses_;

  using Writer = decltype(Tally::Entry::writer);
  struct State {
    std::uint64_t number = 0;
    Tally tally;
    std::uint64_t version = 0;    // grows with each change of these
    StableClock::Kept counted{};  // what was here when this node entered
    Micros round_began{0};
    Micros stalls_at = never;  // unless the tally changes
    bool was_lacked = false;  // by some peer, ever
    Micros due = never;
    Micros wanted_at = never;
    Micros allowed_at{0};             // the next one
    Micros unanswered_since = never;  // when the first began after the last complete one

    std::optional<StableClock::Kept> kept;
    bool is_taken = false;
    std::vector<Writer> writers;  // in ascending order
  };
  struct Link {
    std::unique_ptr<transport::Census> waiting;  // until all that its sender had is durable here
    std::uint64_t told = 0;                      // version that was sent
    std::uint64_t known = 0;                     // and that it has shown to know
    Micros told_at{0};
    bool owes_reply = false;
    std::uint64_t number = 0;  // of the census that its process spoke of last
    Micros lacks_since{0};
  };
  struct PeerState {
    bool takes_part = false;
    bool misses_members = false;
  };

  static Writer writer_of(const ReplicaId& id);
  void read_members();
  std::optional<std::size_t> place_of(const std::string& member) const;
  bool some_hear_not_all() const;
  bool is_lacked(const SpaceReplica& space) const;  // by a peer that is a member
  bool takes_part(const SpaceReplica& space, const Peer& peer) const;
  Micros step() const;
  Micros pause(Micros usual) const;
  Micros pace(const SpaceReplica& space) const;
  void look_by(const SpaceReplica& space, Micros when);

  void enter(SpaceReplica& space, std::uint64_t number);
  void changed(SpaceReplica& space);
  bool counts(const SpaceReplica& space, const transport::Census& message) const;
  void take_in(SpaceReplica& space, Link& link);
  Micros excuse(SpaceReplica& space, const Peer& peer);
  void restart_stall_timer(State& state) const;
  Micros check_stall(const SpaceReplica& space);
  bool shut_out_others(SpaceReplica& space);
  Micros tell(const SpaceReplica& space, const Peer& peer);

  std::vector<std::string> members_;  // in ascending order
  std::uint64_t members_hash_ = 0;
  std::optional<std::size_t> self_;  // place among them; nothing: this node takes no part
  Micros needed_since_{0};           // for a peer's sake alone
  PerSpace<State> spaces_{context_};
  PerPeer<PeerState> peers_;
  PerLink<Link> links_{context_};
};

}  // namespace rejoin::node
