#include "history/upkeep/backfill.h"

#include <algorithm>
#include <utility>

namespace rejoin::node::history {
namespace {

using Micros = Backfill::Micros;
using std::chrono::seconds;

constexpr Micros answer_within = seconds(10);
// The question, or the answer, may be lost: it is asked once more meanwhile.
constexpr Micros repeat_after = seconds(2);
// For events that must first reach a neighbour, or a member that is about to connect.
constexpr Micros relay_within = seconds(5);

}  // namespace

Result<transport::History> answer_from(const Archive& archive, const transport::WantHistory& want,
                                       std::size_t bytes_max) {
  transport::History answer{want.space, {}};
  REJOIN_TRY_ASSIGN(answer.events, archive.give(want.space, want.missing, bytes_max));
  if (answer.events.empty()) {
    REJOIN_TRY_ASSIGN(answer.lacking, archive.first_lacking(want.space, want.missing));
  }
  return answer;
}

Backfill::Backfill(Archive& archive, std::string space, Micros longest_pause)
    : archive_(archive),
      space_(std::move(space)),
      longest_pause_(longest_pause),
      pause_(first_pause) {}

void Backfill::pause_for(Micros pause, Micros now) {
  pause_ = std::clamp(pause, pause_, longest_pause_);
  due_ = std::max(due_, now + pause_);
}

void Backfill::look_again() {
  due_ = Micros{0};
  has_ended_round_ = false;
  pause_ = first_pause;
}

Result<std::optional<HistoryMessage>> Backfill::work(const HistorySources& sources, Micros now) {
  const std::vector<std::string>& peers = sources.members;
  const std::optional<HistoryMessage> nothing;
  due_ = now;
  has_ended_round_ = false;
  if (links_may_be_stale_) {
    auto more = archive_.renew_links(space_);
    if (!more.ok()) return std::move(more).error();
    links_may_be_stale_ = *more;
    if (*more) return nothing;
  }
  if (asked_) {
    const Micros repeat_at = asked_->sent_at + repeat_after;
    due_ = asked_->sent_at + answer_within;
    if (!asked_->was_repeated && now < repeat_at) due_ = repeat_at;
    if (now < due_) {
      const bool repeats = !asked_->was_repeated && now >= repeat_at;
      if (!repeats) return nothing;
      asked_->was_repeated = true;
      return asked_->is_for_device ? nothing : std::optional(asked_->message);
    }
    asked_in_vain_[asked_->about].insert(asked_->message.peer);
    unfilled_[asked_->hole].lacks_answer |= !asked_->is_for_device;
    asked_.reset();
  }
  if (now < quiet_until_) {
    due_ = quiet_until_;
    return nothing;
  }
  REJOIN_TRY_ASSIGN(const bool has_placed, place_offers());
  if (has_placed) return nothing;
  const std::uint64_t gaps_found = archive_.gaps_found(space_);
  auto holes = archive_.holes(space_);
  if (!holes.ok()) return std::move(holes).error();
  for (const Archive::Hole& hole : *holes) {
    if (hole.gaps.size() > transport::missing_writes_max) continue;
    const Dot about = hole.gaps.front().end();
    const auto peer = std::ranges::find_if(
        peers, [&](const std::string& name) { return !asked_in_vain_[about].contains(name); });
    if (peer != peers.end()) return std::optional(ask(*peer, false, hole, now));
  }
  if (const auto question = devices_.next(sources, *holes, now))
    return std::optional(ask(question->device, true, question->hole, now));
  archive_.note_gaps_asked(space_, gaps_found);
  asked_in_vain_.clear();
  due_ = holes->empty() ? Micros::max() : now + pause_;
  pause_ = std::min(2 * pause_, longest_pause_);
  has_ended_round_ = true;
  left_by_round_ = *std::move(holes);
  return nothing;
}

Status Backfill::give_up_holes(Unasked unasked, Micros now) {
  bool keeps_offers = false;
  std::map<ChunkId, Unfilled> last = std::exchange(unfilled_, {});
  for (const Archive::Hole& hole : std::exchange(left_by_round_, {})) {
    const Unfilled& round = last[hole.chunk];
    const Micros since = round.since.value_or(now);
    unfilled_[hole.chunk].since = since;
    const bool may_be_relayed = round.is_shared || unasked == Unasked::reachable;
    const bool is_awaited = unasked == Unasked::unreachable || round.lacks_answer ||
                            devices_.awaits_answer(hole.gaps, now) ||
                            (may_be_relayed && now - since < relay_within);
    if (is_awaited) {
      keeps_offers = true;
      continue;
    }
    bool has_split = false;
    for (;; has_split = true) {
      REJOIN_TRY_ASSIGN(const bool goes_on, split_before_offer(hole));
      if (!goes_on) break;
      REJOIN_TRY(place_offers());
    }
    if (has_split) {
      look_again();
    } else {
      archive_.give_up(space_, hole.chunk);
    }
  }
  if (!keeps_offers && has_ended_round_) devices_.clear_offers();
  return {};
}

// Makes the lost writes that a device's next event depends on a hole of their own. A false
// dependency can misplace only events that no peer has.
Result<bool> Backfill::split_before_offer(const Archive::Hole& lost) {
  if (devices_.offered().empty()) return false;
  REJOIN_TRY_ASSIGN(const std::vector<Archive::Hole> holes, archive_.holes(space_));
  for (const Archive::Hole& hole : holes) {
    const EventPtr event = devices_.first_offered(hole.gaps);
    const auto contains_event = [&](const Gap& gap) {
      return gap.writer == event->writer() && gap.first <= event->first() &&
             event->last() <= gap.last;
    };
    if (!event || std::ranges::none_of(lost.gaps, contains_event)) continue;
    std::vector<Gap> front;
    for (const Gap& gap : hole.gaps) {
      const Sequence last = std::min(event->dependencies().get(gap.writer), gap.last);
      if (gap.writer != event->writer() && last >= gap.first) {
        front.push_back({gap.writer, gap.first, last});
      }
    }
    REJOIN_TRY_ASSIGN(const bool has_split, archive_.split(space_, hole.chunk, front));
    if (has_split) return true;
  }
  return false;
}

HistoryMessage Backfill::ask(const std::string& peer, bool is_device, const Archive::Hole& hole,
                             Micros now) {
  const HistoryMessage message{peer, transport::WantHistory{space_, hole.gaps}};
  asked_ = Question{message, hole.chunk, hole.gaps.front().end(), now, is_device};
  due_ = now + repeat_after;
  return message;
}

Status Backfill::take(const std::string& peer, const transport::History& history, Micros now) {
  const bool is_awaited = asked_ && asked_->message.peer == peer;
  const std::optional<ChunkId> hole = is_awaited ? asked_->hole : devices_.unanswered(peer);
  if (!hole) return {};  // too late
  // The second answer to a question that was repeated.
  if (!history.events.empty()) {
    auto known = archive_.event(space_, history.events.front()->id());
    if (!known.ok()) return std::move(known).error();
    if (*known) return {};
  }
  due_ = now;
  const bool is_member = is_awaited && !asked_->is_for_device;
  // An empty answer does not name its question, so its duplicate must not meet the next one.
  if (is_member && asked_->was_repeated && history.events.empty()) {
    quiet_until_ = now + 2 * repeat_after;
  }
  if (is_awaited) {
    asked_in_vain_[asked_->about].insert(peer);
    asked_.reset();
  }
  // Its `lacking` is ignored, because a wrong split could misplace events.
  if (!is_member) return take_from_device(peer, history.events, now);
  if (!history.events.empty()) return fill(*hole, history.events);
  if (history.lacking.empty()) return {};
  unfilled_[*hole].is_shared = true;
  REJOIN_TRY_ASSIGN(const bool has_split, archive_.split(space_, *hole, history.lacking));
  if (has_split) asked_in_vain_.clear();
  return {};
}

Status Backfill::take_from_device(const std::string& device, const std::vector<EventPtr>& events,
                                  Micros now) {
  Status offered = devices_.offer(device, events);
  // An answer that this node's disk has refused counts as lost.
  REJOIN_TRY_ASSIGN(const bool has_placed, place_offers());
  devices_.note_answer(device, offered && has_placed, now);
  return offered;
}

// The events of several writers can depend on each other, so those that do not fit yet are kept
// until their hole is filled or given up.
Result<bool> Backfill::place_offers() {
  if (devices_.offered().empty()) return false;
  REJOIN_TRY_ASSIGN(const std::vector<Archive::Hole> holes, archive_.holes(space_));
  std::vector<EventPtr> placed;
  for (const Archive::Hole& hole : holes) {
    if (!devices_.first_offered(hole.gaps)) continue;
    REJOIN_TRY_ASSIGN(placed, archive_.fitting(space_, hole.chunk, devices_.offered()));
    if (placed.empty()) continue;
    REJOIN_TRY(fill(hole.chunk, placed));
    break;
  }
  devices_.trim_offers(placed);
  return !placed.empty();
}

Status Backfill::fill(ChunkId hole, const std::vector<EventPtr>& events) {
  // A device's late answer can arrive before work() has renewed the links.
  while (links_may_be_stale_) {
    REJOIN_TRY_ASSIGN(links_may_be_stale_, archive_.renew_links(space_));
  }
  REJOIN_TRY(archive_.fill(space_, hole, events));
  asked_.reset();
  asked_in_vain_.clear();
  links_may_be_stale_ = true;
  pause_ = first_pause;
  return {};
}

}  // namespace rejoin::node::history
