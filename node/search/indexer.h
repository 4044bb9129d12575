// Follows the index definitions and changes of all awake spaces, and runs the thread that updates
// the indexes. The thread starts with the first definition.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/log_entry.h"
#include "base/space_observer.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/node/node_handle.h"
#include "search/index.h"
#include "search/space_files.h"

namespace rejoin::node::search {

inline constexpr std::size_t indexes_max = 32;  // of one space
inline constexpr std::size_t definition_bytes_max = 16U << 10;
// If more indexes have work, their spaces may become dormant, and are woken again later. Otherwise
// writes that outpace the indexer would keep any number of spaces in memory.
inline constexpr std::size_t pinning_indexes_max = 128;

// Thread-safe. Locks are taken in this order: an index, the node, the indexer.
class Indexer final : public SpaceObserver {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // A definition in a space, and the progress of its index.
  struct Entry {
    std::string space;
    std::string name;
    std::string text;
    std::optional<IndexDefinition> definition = {};
    std::unique_ptr<Index> index = {};  // null if the definition is invalid

    // The rest is under the indexer's lock.
    Round next = {};
    Round running = {};
    // When the oldest change that `next`, or `running`, covers was noted.
    std::optional<TimePoint> next_since = {};
    std::optional<TimePoint> running_since = {};
    TimePoint due = {};  // of the next round, unless a query waits
    TimePoint last_turn = {};
    std::chrono::milliseconds retry_pause{0};
    std::optional<Error> error = {};
    std::string scrubbed = {};  // the erasures that the file is known to be free of
    SpacePin pin = {};          // while changes wait, unless too many indexes have work
    int waiters = 0;
    bool needs_listing = false;  // in SpaceFiles; only the thread uses it
    bool is_built = false;
    bool is_damaged = false;
    bool is_retired = false;

    bool is_idle() const { return !next_since && !running_since; }
    bool is_behind(TimePoint until) const {
      return !is_built || running_since.value_or(next_since.value_or(TimePoint::max())) <= until;
    }
  };
  using EntryPtr = std::shared_ptr<Entry>;

  Indexer(const std::string& directory, std::uint64_t memory_max);
  ~Indexer() override { stop(); }
  Indexer(const Indexer&) = delete;
  Indexer& operator=(const Indexer&) = delete;

  // Call it when all awake spaces have been reported to changed().
  void start(const NodeHandle& node, std::function<void(LogEntry)> log);

  void attach(const Core& core, Pin pin) override;
  void loaded(const Core& core, const std::string& space) override;
  bool changed(const Core& core, const std::string& space, const std::vector<Path>& paths) override;
  void suspended(const std::string& space, const Document& document) override;
  void removed(const std::string& space) override;
  Status wait_for_erasures(const std::set<std::string>& spaces) override;
  void stop() override;

  // The rest throws Failure.
  Space space(const std::string& name);
  // Only a space that is awake has entries.
  SpacePin pin(const std::string& space);
  std::vector<EntryPtr> entries(const std::string& space);
  EntryPtr entry(const std::string& space, const std::string& name);
  // Returns false if changes that were noted before `until` are not indexed by the deadline.
  bool wait(const EntryPtr& entry, TimePoint until, TimePoint deadline);
  // Waits briefly until the index is opened, so that one that has just woken does not look empty.
  void wait_until_open(const std::vector<EntryPtr>& entries);
  bool is_behind(const Entry& entry, TimePoint until);
  IndexStatus status(const EntryPtr& entry);
  // Runs `work` on the entry's index, and then does the maintenance that it has caused.
  void use(const EntryPtr& entry, const std::function<void(Index&)>& work);

 private:
  struct Followed {
    std::map<std::string, EntryPtr> entries;
    std::string erasures;
    bool is_unread = true;                // the definitions or the erasures must be read again
    std::optional<WallTime> next_expiry;  // at the last call of changed()
  };
  // File operations run in order and before any round, because a new index may have the same file
  // as one that is retired.
  struct Chore {
    std::string space;
    std::function<void()> run;
    SpacePin pin = {};  // after a crash, the space is then loaded and the chore is repeated
  };

  void note_loaded(const std::string& space);
  void read_definitions(const Core& core, const std::string& space, Followed& followed);
  EntryPtr make_entry(const std::string& space, const std::string& name, const std::string& text);
  void note(const EntryPtr& entry, std::optional<std::string> subtree);
  void retire(const EntryPtr& entry);
  void discard(const EntryPtr& entry);
  void add_chore(Chore chore);
  NodeHandle node();
  void wake();
  void remove_unused_files();
  void note_open(const EntryPtr& entry);

  void run();
  void do_chore(std::unique_lock<std::mutex>& lock);
  void wake_behind();
  void work_on(const EntryPtr& entry);
  void run_round(Entry& entry);
  void recover(const EntryPtr& entry, const Error& error, bool is_damage);

  const std::string directory_;  // empty: the node has none
  const SpaceFiles files_;
  const SpaceList behind_;  // dormant spaces whose indexes have work
  Resources resources_;

  std::mutex mutex_;
  std::condition_variable has_work_;
  std::condition_variable has_progressed_;
  std::optional<NodeHandle> node_;  // between start() and stop()
  std::function<void(LogEntry)> log_;
  Pin pin_;
  bool knows_all_spaces_ = false;  // none was dormant at the start
  std::map<std::string, Followed> spaces_;
  std::set<EntryPtr> active_;  // that may have work
  bool has_behind_ = false;
  std::list<Chore> chores_;
  std::uint64_t chores_done_ = 0;
  std::optional<Error> deletion_error_;
  std::list<EntryPtr> open_;  // the most recently used first
  bool is_stopped_ = false;
  std::set<std::string> missed_;  // spaces that have changed since then
  std::thread thread_;
};

}  // namespace rejoin::node::search
