// Makes the disk reads that the core asks for, without the node's lock.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "engine/shared_core.h"

namespace rejoin::node {

// Thread-safe. A thread starts when all others are busy. A space uses one thread at a time.
class LoadThreads {
 public:
  LoadThreads(SharedCore& core, std::size_t threads_max) : core_(core), threads_max_(threads_max) {}
  ~LoadThreads() { end(); }
  LoadThreads(const LoadThreads&) = delete;
  LoadThreads& operator=(const LoadThreads&) = delete;

  void add(std::vector<Load> loads);
  void end();  // discards the loads that are left

 private:
  void run();
  void serve(Load load);

  SharedCore& core_;
  const std::size_t threads_max_;
  std::mutex mutex_;
  std::condition_variable wanted_;
  std::deque<Load> loads_;
  std::set<std::string> busy_spaces_;  // one for each busy thread
  bool ends_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace rejoin::node
