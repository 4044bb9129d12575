// The thread that destroys content at this node when a space asks for it (erasures.h). There once
// one does.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/log_entry.h"
#include "history/archive/archive.h"
#include "history/erasing/erasures.h"

namespace rejoin::node {

class Erasing {
 public:
  // Called on its thread.
  struct Node {
    // erasures_in()
    std::function<std::vector<ErasureRequest>(const std::string& space,
                                              const std::set<std::string>& without)>
        requests;
    // Returns when the files of the storage have nothing of these spaces but what is in their
    // states now.
    std::function<Status(const std::set<std::string>& spaces)> scrub_storage;
    std::function<std::shared_ptr<history::Archive>()> archive;  // null: no space has a history
    std::function<Status(const std::string& space, const std::string& id)> say_erased;
    // Whether the request was marked as done here when its space was loaded. Otherwise such a mark
    // is from a disk that is gone.
    std::function<bool(const std::string& space, const std::string& id)> was_done_before;
    std::function<void(const LogEntry&)> log;
  };
  Erasing(std::string member, std::string directory, Node node);
  Erasing(const Erasing&) = delete;
  Erasing& operator=(const Erasing&) = delete;

  // Thread-safe, and quick: this space has requests, and has changed. `pin` is held until they are
  // carried out.
  void look(const std::string& space, std::shared_ptr<const void> pin);

 private:
  using Pinned = std::map<std::string, std::shared_ptr<const void>>;
  using Requests = std::vector<std::pair<std::string, ErasureRequest>>;  // by space

  void run(const std::stop_token& stop);
  Requests new_requests(const Pinned& spaces);
  Status carry_out(const Requests& requests, const std::stop_token& stop);
  Status erase_history(history::Archive& archive, const Requests& requests,
                       const std::stop_token& stop);
  Status check_set_aside() const;

  const std::string member_;
  const std::string directory_;  // empty: nothing is kept
  const Node node_;
  // By space, ids; of its thread.
  std::map<std::string, std::set<std::string>> erased_;
  std::map<std::string, std::set<std::string>> seen_to_;  // and said to be

  std::mutex mutex_;
  std::condition_variable_any wanted_;
  Pinned changed_;
  std::jthread thread_;
};

}  // namespace rejoin::node
