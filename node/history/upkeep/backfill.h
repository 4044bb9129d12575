// Asks members, and then devices, for events that came to a space without them: one question at a
// time, for one hole of the archive after the other, and computes the links anew behind what was
// filled. It has no thread and no clock of its own (upkeep.h has).
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/core.h"
#include "history/archive/archive.h"
#include "history/upkeep/device_questions.h"

namespace rejoin::node::history {

// The answer to a peer's question, with about `bytes_max` of events.
Result<transport::History> answer_from(const Archive& archive, const transport::WantHistory& want,
                                       std::size_t bytes_max);

class Backfill {
 public:
  using Micros = std::chrono::microseconds;

  // Between rounds in which nobody had anything.
  static constexpr Micros first_pause = std::chrono::seconds(1);
  static constexpr Micros usual_longest_pause = std::chrono::seconds(300);

  // `space` of this archive.
  Backfill(Archive& archive, std::string space, Micros longest_pause = usual_longest_pause);

  // Does a bounded part of what there is to do; the question that is to be sent now, if any.
  Result<std::optional<HistoryMessage>> work(const HistorySources& sources, Micros now);
  // When work() wants to be called next; Micros::max() when never, until something is missing
  // again.
  Micros due() const { return due_; }
  // Whether work() has asked all peers for all holes, and now pauses or is done.
  bool has_ended_round() const { return has_ended_round_; }
  bool is_asking() const { return asked_.has_value(); }
  bool has_fresh_question() const { return asked_ && !asked_->was_repeated; }  // not overdue
  // Extends the pause after a round, up to the longest one.
  void pause_for(Micros pause, Micros now);
  // There may be new gaps.
  void look_again();
  // An answer. `malformed` when it is none to what was asked.
  Status take(const std::string& peer, const transport::History& history, Micros now);

  // The other members that may have the space, but are not among the HistorySources.
  enum class Unasked : std::uint8_t { none, reachable, unreachable };
  // Call it when a round has ended. Gives up the holes that no peer is expected to fill, so that
  // feeds go past them. They are still asked for. It begins a new round if a device's events
  // were waiting for such a hole.
  Status give_up_holes(Unasked unasked, Micros now);

  // The caller keeps this while the space is dormant.
  DeviceQuestions& device_questions() { return devices_; }

 private:
  struct Question {
    HistoryMessage message;
    ChunkId hole;
    Dot about;
    Micros sent_at;
    bool is_for_device = false;
    bool was_repeated = false;  // or would have been, if it is for a device
  };

  // What the rounds have shown about a hole, since it last changed.
  struct Unfilled {
    std::optional<Micros> since;  // the end of the first round
    bool lacks_answer = false;    // of a member, in this round
    bool is_shared = false;       // in this round: a member has the gap too, and may be filling it
  };

  HistoryMessage ask(const std::string& peer, bool is_device, const Archive::Hole& hole,
                     Micros now);
  Status fill(ChunkId hole, const std::vector<EventPtr>& events);
  Status take_from_device(const std::string& device, const std::vector<EventPtr>& events,
                          Micros now);
  Result<bool> split_before_offer(const Archive::Hole& lost);
  Result<bool> place_offers();  // returns whether it has filled any part of a hole

  Archive& archive_;
  const std::string space_;
  const Micros longest_pause_;
  Micros due_{0};
  bool has_ended_round_ = false;
  bool links_may_be_stale_ = true;
  std::optional<Question> asked_;
  std::map<Dot, std::set<std::string>> asked_in_vain_;  // by the end of a hole's first gap
  Micros quiet_until_{0};
  std::vector<Archive::Hole> left_by_round_;
  std::map<ChunkId, Unfilled> unfilled_;
  DeviceQuestions devices_;
  Micros pause_;
};

}  // namespace rejoin::node::history
