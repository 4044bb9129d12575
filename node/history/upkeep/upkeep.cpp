#include "history/upkeep/upkeep.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node::history {
namespace {

constexpr std::size_t inbox_max = 64;
constexpr std::size_t answer_bytes_max = 256u << 10;
constexpr std::chrono::seconds pause_after_trouble{10};
constexpr std::chrono::hours sleep_after_trouble{1};
// The answers must fit into the inbox, beside the questions of peers.
constexpr std::size_t questions_max = inbox_max / 2;
// Further spaces may become dormant while they wait for their turn.
constexpr std::size_t pinned_waiting_max = 256;
constexpr std::chrono::seconds sleep_while_waiting{10};
// Each question counts as a use of the space, which can sleep only in a pause this much longer than
// `dormant_after`.
constexpr int dormancy_periods_per_pause = 3;

std::chrono::microseconds now() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::steady_clock::now().time_since_epoch());
}

HybridTime wall_time() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return HybridTime::from_millis(static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(since).count()));
}

}  // namespace

Upkeep::Upkeep(Archive& archive, Node node)
    : archive_(archive),
      node_(std::move(node)),
      thread_(transport::background_thread<std::jthread>(
          [this](const std::stop_token& stop) { run(stop); })) {}

void Upkeep::receive(std::vector<HistoryMessage> messages) {
  const std::lock_guard guard(mutex_);
  for (HistoryMessage& message : messages) {
    if (inbox_.size() < inbox_max) inbox_.push_back(std::move(message));
  }
  wanted_.notify_one();
}

void Upkeep::look_again(const std::string& space, SpacePin pin, bool has_woken) {
  const std::lock_guard guard(mutex_);
  std::optional<Request>& request = requests_[space];
  if (!pin && request) pin = std::move(request->pin);
  request = Request{std::move(pin), has_woken};
  wanted_.notify_one();
}

void Upkeep::forget(const std::string& space) {
  const std::lock_guard guard(mutex_);
  requests_[space].reset();
  wanted_.notify_one();
}

void Upkeep::run(const std::stop_token& stop) {
  Micros due = Micros::max();
  while (true) {
    std::deque<HistoryMessage> messages;
    Requests requests;
    {
      std::unique_lock lock(mutex_);
      const auto wanted = [&] { return !requests_.empty() || !inbox_.empty(); };
      if (due == Micros::max()) {
        wanted_.wait(lock, stop, wanted);
      } else {
        wanted_.wait_for(lock, stop, due - now(), wanted);
      }
      if (stop.stop_requested()) return;
      messages.swap(inbox_);
      requests.swap(requests_);
    }
    take_requests(std::move(requests));
    for (const HistoryMessage& message : messages) {
      if (const auto* want = std::get_if<transport::WantHistory>(&message.body)) {
        answer(message.peer, *want);
      } else {
        take(message.peer, std::get<transport::History>(message.body));
      }
    }
    due = work();
  }
}

void Upkeep::take_requests(Requests requests) {
  const Micros longest_pause =
      std::max(Backfill::usual_longest_pause, dormancy_periods_per_pause * node_.dormant_after);
  for (auto& [name, request] : requests) {
    Space& space = spaces_.try_emplace(name, archive_, name, longest_pause).first->second;
    schedule(name, space, request ? now() : Micros::max());
    DeviceQuestions& questions = space.backfill.device_questions();
    if (auto kept = device_questions_.extract(name)) questions = std::move(kept.mapped());
    if (!request) {
      // Events that are not placed yet are asked for again, so that they take no memory.
      if (!questions.empty() && questions.offered().empty())
        device_questions_.emplace(name, std::move(questions));
      asking_.erase(name);
      waiting_.erase(name);
      spaces_.erase(name);
      continue;
    }
    if (request->pin) space.pin = std::move(request->pin);
    space.has_woken = request->has_woken;
    space.backfill.look_again();
    space.window.look_again();
  }
}

void Upkeep::answer(const std::string& peer, const transport::WantHistory& want) {
  auto given = answer_from(archive_, want, answer_bytes_max);
  if (!given.ok()) {
    say("history_not_given", want.space, peer, given.error());
    return;
  }
  // The peer would take an empty answer as final, while a device may be sending the events.
  const auto space = spaces_.find(want.space);
  if (space != spaces_.end() &&
      space->second.backfill.device_questions().awaits_answer(given->lacking, now())) {
    return;
  }
  node_.send({peer, *std::move(given)});
}

void Upkeep::take(const std::string& peer, const transport::History& history) {
  const auto space = spaces_.find(history.space);
  if (space == spaces_.end()) return;
  if (auto taken = space->second.backfill.take(peer, history, now()); !taken.ok()) {
    say("history_not_taken", history.space, peer, taken.error());
  }
  schedule(space->first, space->second, now());
}

void Upkeep::schedule(const std::string& name, Space& space, Micros due) {
  agenda_.erase({std::exchange(space.due, due), name});
  if (due != Micros::max()) agenda_.emplace(due, name);
}

// Each space that is due gets one bounded step.
Upkeep::Micros Upkeep::work() {
  const auto step = [&](const std::string& name) {
    Space& space = spaces_.at(name);
    schedule(name, space, work(name, space));
    if (!space.backfill.has_fresh_question()) asking_.erase(name);
    if (space.due == Micros::max() && !waiting_.contains(name)) spaces_.erase(name);
  };
  const Micros begun = now();
  std::vector<std::string> due;
  for (auto next = agenda_.begin(); next != agenda_.end() && next->first <= begun; ++next) {
    due.push_back(next->second);
  }
  std::ranges::for_each(due, step);
  while (!waiting_.empty() && asking_.size() < questions_max) {
    step(waiting_.extract(waiting_.begin()).value());
  }
  return agenda_.empty() ? Micros::max() : agenda_.begin()->first;
}

Upkeep::Micros Upkeep::work(const std::string& name, Space& space) {
  const auto give_up = [&] {
    asking_.erase(name);
    waiting_.erase(name);
    unpin(name, space, sleep_after_trouble);
    return now() + pause_after_trouble;
  };
  if (auto moved = move_window(name, space); !moved) {
    say("history_window_stays", name, "", moved.error());
    return give_up();
  }
  const Result<bool> has_turn = take_turn(name, space);
  if (!has_turn) {
    say("history_not_filled", name, "", has_turn.error());
    return give_up();
  }
  if (!*has_turn) return space.window.due();
  if (auto asked = backfill(name, space); !asked) {
    say("history_not_filled", name, "", asked.error());
    return give_up();
  }
  if (space.backfill.has_ended_round() && space.window.due() > now()) {
    unpin(name, space, space.retry);
  }
  return std::min(space.window.due(), space.backfill.due());
}

Status Upkeep::move_window(const std::string& name, Space& space) {
  if (space.window.due() > now()) return {};
  const HybridTime trusted = HybridTime::from_millis(node_.trusted_millis());
  REJOIN_TRY_ASSIGN(const auto wanted, space.window.work(now(), wall_time(), trusted));
  if (wanted != Archive::Checkpoint::none) {
    node_.checkpoint(name, wanted == Archive::Checkpoint::whole);
  }
  return {};
}

// False if the space has to wait, because too many others are asking.
Result<bool> Upkeep::take_turn(const std::string& name, Space& space) {
  waiting_.erase(name);
  if (space.backfill.due() > now()) return true;
  REJOIN_TRY(archive_.store_gaps(name));
  if (asking_.size() < questions_max || asking_.contains(name) || space.backfill.is_asking()) {
    return true;
  }
  REJOIN_TRY_ASSIGN(const auto holes, archive_.holes(name));
  if (holes.empty()) return true;
  if (waiting_.size() >= pinned_waiting_max) unpin(name, space, sleep_while_waiting);
  waiting_.insert(name);
  return false;
}

// Holes that no peer fills are asked for again after as long as they have been unfilled, so a
// dormant space wakes for them ever more rarely.
Status Upkeep::backfill(const std::string& name, Space& space) {
  if (space.backfill.due() > now()) return {};
  const HistorySources sources = node_.sources(name);
  REJOIN_TRY_ASSIGN(auto question, space.backfill.work(sources, now()));
  if (question) {
    space.pin = node_.send(*std::move(question));
    asking_.insert(name);
  }
  space.retry.reset();
  if (!space.backfill.has_ended_round() || space.backfill.due() == Micros::max()) return {};
  REJOIN_TRY_ASSIGN(const Micros unfilled, archive_.note_unfilled(name, wall_time()));
  Backfill::Unasked unasked = node_.unasked(name, sources);
  if (unfilled >= node_.member_away_after) unasked = Backfill::Unasked::none;
  REJOIN_TRY(space.backfill.give_up_holes(unasked, now()));
  if (!space.backfill.has_ended_round()) return {};
  const bool awaits_member = unasked == Backfill::Unasked::unreachable;
  if (std::exchange(space.awaits_member, awaits_member) != awaits_member && awaits_member) {
    say("history_waits", name, "",
        make_error(ErrorCode::busy,
                   "feeds wait for missing events that an unreachable member may have"));
  }
  space.retry = std::max(unfilled, Backfill::first_pause);
  if (space.has_woken && !sources.members.empty()) space.backfill.pause_for(unfilled, now());
  return {};
}

// A space that is not pinned has a deadline already, and only the earliest one counts.
void Upkeep::unpin(const std::string& name, Space& space, std::optional<Micros> pause) {
  if (space.pin) node_.set_deadline(name, pause);
  space.pin.reset();
}

void Upkeep::say(const char* event, const std::string& space, const std::string& peer,
                 const Error& error) {
  node_.log({log_warn, event,
             "the history of " + space +
                 (peer.empty() ? std::string() : ", events to or from " + peer) + ": " +
                 error.to_string(),
             space, peer});
}

}  // namespace rejoin::node::history
