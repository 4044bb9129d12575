// Unloads a replica and loads it again (docs/internals/dormant-spaces.md).
//
// A replica that resumes is one that was loaded after a restart, plus a memo. The memo keeps what
// would otherwise start over each time: the writer's rights, the stability round and the candidates
// for the stable clock. Losing it is always safe, provided that the process ends with it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "replica/step.h"

namespace rejoin::node::suspension {

// Whether it has work in memory that a memo does not keep.
bool is_busy(const Step& step);
// Runs the maintenance that only a rate limit delays, and requests a checkpoint if one is needed.
void prepare(Step& step);
void cancel(Step& step);  // it stays in memory after all
// Whether it waits for peers or members, so that it must wake even if no deadline is near.
bool is_waiting(const Step& step);

// What further events can build on, at a peer that stores only a part of the replica.
struct PartialCopy {
  Progress::State state = Progress::State::unknown;
  Clock applied;
  Clock durable;
  Clock sent;

  template <class Codec>
  void transcode(Codec& codec) {
    codec(state, applied, durable, sent);
  }
};

// What is kept of a Progress. It holds only in the same epoch of the peer.
struct PeerMemo {
  std::optional<Progress::State> copy;      // if it stores all of the replica, or none
  std::optional<PartialCopy> partial = {};  // otherwise
  Micros absent_since = never;
  bool is_in_round = false;
  bool knows_round = false;          // this replica's tally
  bool awaits_announcement = false;  // of retired ids
  bool was_greeted = false;

  bool is_empty() const {
    return !copy && !partial && !is_in_round && !knows_round && !awaits_announcement &&
           !was_greeted;
  }

  template <class Codec>
  void transcode(Codec& codec) {
    codec(copy, partial, absent_since, is_in_round, knows_round, awaits_announcement, was_greeted);
  }
};
PeerMemo save_peer(const Step& step, const Peer& peer);

// Times in a memo are monotonic times plus `time_offset`, which must make them comparable across
// restarts.
std::string save(Step& step, Micros time_offset);

struct Memo {
  std::string_view bytes;
  Micros time_offset{0};
  bool is_of_this_process = false;
  bool has_same_members = false;
};
void resume(Step& step, StoredSpace& stored, const Memo& memo);
void resume_peer(Step& step, const Peer& peer, const PeerMemo& memo);  // after resume()

}  // namespace rejoin::node::suspension
