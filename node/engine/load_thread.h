// Reads the cells that peers' events wait for, with no lock held.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "engine/shared_core.h"

namespace rejoin::node {

// Thread-safe. The thread starts with the first load.
class LoadThread {
 public:
  explicit LoadThread(SharedCore& core) : core_(core) {}
  ~LoadThread() { end(); }
  LoadThread(const LoadThread&) = delete;
  LoadThread& operator=(const LoadThread&) = delete;

  void add(std::vector<Load> loads);
  void end();  // discards the loads that are left

 private:
  void run();

  SharedCore& core_;
  std::mutex mutex_;
  std::condition_variable wanted_;
  std::deque<Load> loads_;
  bool ends_ = false;
  std::thread thread_;
};

}  // namespace rejoin::node
