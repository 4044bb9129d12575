// Runs the attachment protocol on a thread, which starts when it is first needed.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "attachments/sync.h"

namespace rejoin::node::attachments {

class Service {
 public:
  Service(Host& host, const CoreOptions& options, std::vector<AttachmentRule> rules)
      : host_(host), sync_(host, options, std::move(rules)) {}
  ~Service() { stop(); }
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  void stop();

  // ---- These return at once, and may be called under the core's lock ----

  // The pin is held until the thread has handled the input.
  void changed(const std::string& space, const Path& path, SpacePin pin);
  void receive(AttachmentMessage message, SpacePin pin);
  void post(std::function<void(Sync&)> job);

  // ---- These wait for the thread's current step; `closed` once it has stopped ----

  Status call(const std::function<Status(Sync&)>& work);
  // Repeats `test` after each step of the thread, until it returns true or the deadline has passed.
  Status wait(const std::string& space, std::chrono::steady_clock::time_point deadline,
              const std::function<bool(SpaceSync&)>& test);

 private:
  struct Changes {
    std::set<Path> paths;
    SpacePin pin;
  };
  struct Inbox {
    std::map<std::string, Changes> changes;
    std::vector<std::pair<AttachmentMessage, SpacePin>> messages;
    std::size_t message_bytes = 0;
    std::vector<std::function<void(Sync&)>> jobs;
  };

  void notify(const std::function<void(Inbox&)>& add);
  bool is_stopped();
  void take_changes();
  void step();
  void run();

  Host& host_;

  std::mutex turn_mutex_;  // keeps the thread from taking `sync_mutex_` again while callers wait
  std::mutex sync_mutex_;  // taken before the core's lock
  std::condition_variable stepped_;
  Sync sync_;
  Micros due_ = never;  // only the thread uses it

  std::mutex inbox_mutex_;  // taken after the core's lock
  std::condition_variable woken_;
  Inbox inbox_;
  bool is_woken_ = false;
  bool is_stopped_ = false;
  std::thread thread_;
};

}  // namespace rejoin::node::attachments
