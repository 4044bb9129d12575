// Matches changed paths against the registered watches, and schedules their callbacks.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/named_path.h"
#include "core/core.h"
#include "engine/callbacks/callback_threads.h"
#include "rejoin/api/space.h"

namespace rejoin::node {

// Thread-safe. It never takes the core's lock.
class Watches {
 public:
  using OnChange = std::function<void(const ChangeNotice&)>;
  struct Watcher;
  using WatcherPtr = std::shared_ptr<Watcher>;

  explicit Watches(CallbackThreads& threads) : threads_(threads) {}

  // The watcher is inactive if close() was called.
  WatcherPtr add(const std::string& space, NamedPath path, OnChange on_change);
  void remove(const WatcherPtr& watcher);  // as CallbackThreads::cancel()
  void close();                            // removes all
  bool is_watched(const std::string& space) const;
  void pin(const std::string& space, SpacePin pin);  // keeps it while the space is watched

  // Adds the paths to the next notice of each watcher that they concern.
  void changed(const std::string& space, const std::vector<Path>& paths);

 private:
  struct WatchedSpace {
    CallbackThreads::GroupPtr group = CallbackThreads::make_group();
    std::map<Path, std::set<WatcherPtr>> places;  // by as_name()
    SpacePin pin;
  };

  CallbackThreads& threads_;
  mutable std::mutex mutex_;
  std::map<std::string, WatchedSpace> spaces_;
  std::uint64_t watchers_added_ = 0;
  bool is_closed_ = false;
};

}  // namespace rejoin::node
