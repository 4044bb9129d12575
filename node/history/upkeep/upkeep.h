// The thread that looks after the past: answers members who miss events, asks for those that are
// missing here (docs/internals/protocol.md, "History"), and lets go what is older than a window.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/log_entry.h"
#include "history/upkeep/backfill.h"
#include "history/upkeep/window.h"
#include "rejoin/node/core.h"

namespace rejoin::node::history {

class Upkeep {
 public:
  // Called on its thread.
  struct Node {
    std::function<std::vector<std::string>(const std::string& space)> peers;  // that are heard
    std::function<void(HistoryMessage)> send;
    std::function<void(const std::string& space, bool whole)> checkpoint;
    std::function<std::uint64_t()> trusted_millis;  // Core::trusted_millis()
    std::function<void(const LogEntry&)> log;
  };
  // The archive must outlive it.
  Upkeep(Archive& archive, Node node);
  ~Upkeep();
  Upkeep(const Upkeep&) = delete;
  Upkeep& operator=(const Upkeep&) = delete;

  // Thread-safe, and quick. What is too much at once is dropped: it will be asked for again.
  void receive(std::vector<HistoryMessage> messages);
  // Events may be missing now in some space, or a policy is another.
  void look_again();

 private:
  using Micros = Backfill::Micros;

  struct Space {
    Space(Archive& archive, const std::string& name)
        : backfill(archive, name), window(archive, name) {}
    Backfill backfill;
    Window window;
  };

  void run();
  void answer(const std::string& peer, const transport::WantHistory& want);
  void take(const std::string& peer, const transport::History& history);
  // When to go on.
  Micros work();
  Micros work(const std::string& name, Space& space);
  void say(const char* event, const std::string& space, const std::string& peer,
           const Error& error);

  Archive& archive_;
  const Node node_;
  std::map<std::string, Space> spaces_;  // its thread

  std::mutex mutex_;
  std::condition_variable wanted_;
  std::deque<HistoryMessage> inbox_;
  bool look_again_ = true;
  bool ends_ = false;
  std::thread thread_;
};

}  // namespace rejoin::node::history
