// Runs operations that block for minutes, one at a time, so that they do not use up the thread
// pool.
#pragma once

#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>

#include "server/io/connection.h"

namespace rejoin::node {

// Thread-safe. The thread starts with the first job.
class SlowJobs {
 public:
  // It may outlive its request, so it must own what it uses.
  using Work = std::function<Status(std::chrono::milliseconds time_left)>;

  SlowJobs() = default;
  ~SlowJobs() { end(); }
  SlowJobs(const SlowJobs&) = delete;
  SlowJobs& operator=(const SlowJobs&) = delete;

  // If the request is abandoned, a job that has begun continues, and any other is discarded.
  Task<Status> run(Connection& connection, std::function<bool()> is_abandoned, Deadline deadline,
                   Work work);
  void end();  // waits for the job that has begun

 private:
  struct Job {
    Work work;
    Deadline deadline;
    Connection* waiting = nullptr;
    bool has_begun = false;
    std::optional<Status> outcome = {};
  };
  class Queued;

  void work_through_queue();

  std::mutex mutex_;
  Condition wanted_;
  std::list<std::shared_ptr<Job>> queue_;
  bool ends_ = false;
  Thread thread_;
};

}  // namespace rejoin::node
