// The thread that looks after the past: answers members who miss events, asks for those that are
// missing here (docs/internals/protocol.md, "History"), and lets go what is older than a window.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/log_entry.h"
#include "core/core.h"
#include "history/upkeep/backfill.h"
#include "history/upkeep/window.h"

namespace rejoin::node::history {

// It knows only awake spaces that have a window or holes. It pins one while it works on it, and
// sets a deadline for what remains before it lets the space become dormant.
class Upkeep {
 public:
  using Micros = Backfill::Micros;

  // Called on its thread.
  struct Node {
    std::function<HistorySources(const std::string& space)> sources;
    std::function<Backfill::Unasked(const std::string& space, const HistorySources&)> unasked;
    std::function<SpacePin(HistoryMessage)> send;  // pins the message's space
    std::function<void(const std::string& space, bool whole)> checkpoint;
    // If the space becomes dormant, it must wake when its window has to move, and after `pause`.
    std::function<void(const std::string& space, std::optional<Micros> pause)> set_deadline;
    std::function<std::uint64_t()> trusted_millis;  // Core::trusted_millis()
    std::function<void(const LogEntry&)> log;
    Micros dormant_after{0};
    Micros member_away_after{0};  // how long a hole waits for an unreachable member
  };
  // The archive must outlive it.
  Upkeep(Archive& archive, Node node);
  Upkeep(const Upkeep&) = delete;
  Upkeep& operator=(const Upkeep&) = delete;

  // Thread-safe, and quick. What is too much at once is dropped: it will be asked for again.
  void receive(std::vector<HistoryMessage> messages);
  // Events may be missing in an awake space, or its policy has changed, or it `has_woken`.
  void look_again(const std::string& space, SpacePin pin, bool has_woken);
  void forget(const std::string& space);  // it is no longer awake

 private:
  struct Request {
    SpacePin pin;
    bool has_woken = false;
  };
  using Requests = std::map<std::string, std::optional<Request>>;  // nothing: forget the space

  struct Space {
    Space(Archive& archive, const std::string& name, Micros longest_pause)
        : backfill(archive, name, longest_pause), window(archive, name) {}
    Backfill backfill;
    Window window;
    SpacePin pin;
    bool has_woken = false;
    bool awaits_member = false;   // and has logged that
    Micros due = Micros::max();   // its key in `agenda_`
    std::optional<Micros> retry;  // the pause until a dormant space asks for its holes again
  };

  void run(const std::stop_token& stop);
  void take_requests(Requests requests);
  void answer(const std::string& peer, const transport::WantHistory& want);
  void take(const std::string& peer, const transport::History& history);
  void schedule(const std::string& name, Space& space, Micros due);
  // These return when to go on.
  Micros work();
  Micros work(const std::string& name, Space& space);
  Status move_window(const std::string& name, Space& space);
  Status backfill(const std::string& name, Space& space);
  Result<bool> take_turn(const std::string& name, Space& space);
  void unpin(const std::string& name, Space& space, std::optional<Micros> pause);
  void say(const char* event, const std::string& space, const std::string& peer,
           const Error& error);

  Archive& archive_;
  const Node node_;

  // Only its thread uses these.
  std::map<std::string, Space> spaces_;
  std::set<std::pair<Micros, std::string>> agenda_;
  std::set<std::string> asking_;   // have a question that is not overdue
  std::set<std::string> waiting_;  // for their turn to ask
  // Of dormant spaces with holes. Otherwise a device would be asked again whenever it connects.
  std::map<std::string, DeviceQuestions> device_questions_;

  std::mutex mutex_;
  std::condition_variable_any wanted_;
  std::deque<HistoryMessage> inbox_;
  Requests requests_;
  std::jthread thread_;
};

}  // namespace rejoin::node::history
