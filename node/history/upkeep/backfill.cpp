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

Result<std::optional<HistoryMessage>> Backfill::work(const std::vector<std::string>& peers,
                                                     Micros now) {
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
      return std::optional(asked_->message);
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
    if (peer == peers.end()) continue;
    asked_ = Question{{*peer, transport::WantHistory{space_, hole.gaps}}, hole.chunk, about, now};
    due_ = now + repeat_after;
    return std::optional(asked_->message);
  }
  archive_.note_gaps_asked(space_, gaps_found);
  asked_in_vain_.clear();
  due_ = holes->empty() ? Micros::max() : now + pause_;
  pause_ = std::min(2 * pause_, longest_pause_);
  has_ended_round_ = true;
  return nothing;
}

Status Backfill::take(const std::string& peer, const transport::History& history, Micros now) {
  if (!asked_ || asked_->message.peer != peer) return {};  // too late
  // The second answer to a question that was repeated.
  if (!history.events.empty()) {
    auto known = archive_.event(space_, history.events.front()->id());
    if (!known.ok()) return std::move(known).error();
    if (*known) return {};
  }
  const Question question = *std::exchange(asked_, std::nullopt);
  due_ = now;
  if (history.events.empty()) {
    asked_in_vain_[question.about].insert(peer);
    return {};
  }
  auto filled = archive_.fill(space_, question.hole, history.events);
  if (!filled.ok()) {
    asked_in_vain_[question.about].insert(peer);
    return filled;
  }
  asked_in_vain_.clear();
  links_may_be_stale_ = true;
  pause_ = first_pause;
  return {};
}

}  // namespace rejoin::node::history
