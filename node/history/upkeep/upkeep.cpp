#include "history/upkeep/upkeep.h"

#include <utility>
#include <variant>

#include "rejoin/transport/blocked_signals.h"

namespace rejoin::node::history {
namespace {

constexpr std::size_t inbox_max = 64;
constexpr std::size_t answer_bytes_max = 256u << 10;
constexpr std::chrono::seconds pause_after_trouble{10};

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
      thread_(transport::background_thread([this] { run(); })) {}

Upkeep::~Upkeep() {
  {
    const std::lock_guard guard(mutex_);
    ends_ = true;
    wanted_.notify_one();
  }
  thread_.join();
}

void Upkeep::receive(std::vector<HistoryMessage> messages) {
  const std::lock_guard guard(mutex_);
  for (HistoryMessage& message : messages) {
    if (inbox_.size() < inbox_max) inbox_.push_back(std::move(message));
  }
  wanted_.notify_one();
}

void Upkeep::look_again() {
  const std::lock_guard guard(mutex_);
  look_again_ = true;
  wanted_.notify_one();
}

void Upkeep::run() {
  Micros due{0};
  while (true) {
    std::deque<HistoryMessage> messages;
    {
      std::unique_lock lock(mutex_);
      const auto wanted = [&] { return ends_ || look_again_ || !inbox_.empty(); };
      if (due == Micros::max()) {
        wanted_.wait(lock, wanted);
      } else {
        wanted_.wait_for(lock, due - now(), wanted);
      }
      if (ends_) return;
      messages.swap(inbox_);
      if (std::exchange(look_again_, false)) {
        for (const std::string& space : archive_.spaces()) {
          Space& known = spaces_.try_emplace(space, archive_, space).first->second;
          known.backfill.look_again();
          known.window.look_again();
        }
      }
    }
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

void Upkeep::answer(const std::string& peer, const transport::WantHistory& want) {
  auto given = archive_.give(want.space, want.missing, answer_bytes_max);
  if (!given.ok()) {
    say("history_not_given", want.space, peer, given.error());
    return;
  }
  node_.send({peer, transport::History{want.space, *std::move(given)}});
}

void Upkeep::take(const std::string& peer, const transport::History& history) {
  const auto space = spaces_.find(history.space);
  if (space == spaces_.end()) return;
  if (auto taken = space->second.backfill.take(peer, history, now()); !taken.ok()) {
    say("history_not_taken", history.space, peer, taken.error());
  }
}

Upkeep::Micros Upkeep::work() {
  Micros due = Micros::max();
  for (auto& [name, space] : spaces_) due = std::min(due, work(name, space));
  return due;
}

Upkeep::Micros Upkeep::work(const std::string& name, Space& space) {
  if (space.window.due() <= now()) {
    const HybridTime trusted = HybridTime::from_millis(node_.trusted_millis());
    const auto wanted = space.window.work(now(), wall_time(), trusted);
    if (!wanted.ok()) {
      say("history_window_stays", name, "", wanted.error());
      return now() + pause_after_trouble;
    }
    if (*wanted != Archive::Checkpoint::none) {
      node_.checkpoint(name, *wanted == Archive::Checkpoint::whole);
    }
  }
  if (space.backfill.due() <= now()) {
    auto question = space.backfill.work(node_.peers(name), now());
    if (!question.ok()) {
      say("history_not_filled", name, "", question.error());
      return now() + pause_after_trouble;
    }
    if (*question) node_.send(**std::move(question));
  }
  return std::min(space.window.due(), space.backfill.due());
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
