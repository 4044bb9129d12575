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
    asked_.reset();
  }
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
    return std::optional(ask(question->device, true, *question->hole, now));
  archive_.note_gaps_asked(space_, gaps_found);
  asked_in_vain_.clear();
  due_ = holes->empty() ? Micros::max() : now + pause_;
  pause_ = std::min(2 * pause_, longest_pause_);
  has_ended_round_ = true;
  return nothing;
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
  if (is_awaited) {
    const bool is_member = !asked_->is_for_device;  // a wrong split could misplace events
    asked_in_vain_[asked_->about].insert(peer);
    asked_.reset();
    if (is_member && !history.lacking.empty()) {
      REJOIN_TRY_ASSIGN(const bool has_split, archive_.split(space_, *hole, history.lacking));
      if (has_split) asked_in_vain_.clear();
      return {};
    }
  }
  const bool has_events = !history.events.empty();
  Status filled = has_events ? fill(*hole, history.events) : Status();
  // An answer that this node's disk has refused counts as lost.
  if (filled.ok() || filled.error().code == ErrorCode::malformed)
    devices_.note_answer(peer, has_events && filled.ok(), now);
  return filled;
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
