// Gives the protocol's state machine real sockets, a real disk, real time and threads.
//
//   runtime_start.cpp   how a node starts and stops
//   runtime.cpp         what callers ask of a space, and what follows each move of the core
//   runtime_past.cpp    looking back, undoing and erasing
//   shared_core.h       the core and its lock
//   network_thread.h    owns the transport: receives, ticks the core, sends what it gives out
//   disk_thread.h       writes one batch after the other, with no lock held
//   device/             little memory, a clock that is not set, a sync window
//   peers/              whom the node ought to hear, and changing that
//
// Other threads: one calls watchers and writes the log (api/watches.h), two look after histories
// and erasures, each connection to a door has one. Callers run
// transactions and reads themselves, under the core's lock.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "api/waits.h"
#include "api/watches.h"
#include "history/erasing/erasing.h"
#include "history/histories.h"
#include "monitoring/health.h"
#include "monitoring/member_changes.h"
#include "rejoin/node/core.h"
#include "rejoin/node/node.h"
#include "rejoin/node/rights.h"
#include "runtime/device/memory_bound.h"
#include "runtime/disk_thread.h"
#include "runtime/network_thread.h"
#include "runtime/peers/contacts.h"
#include "runtime/peers/peer_changes.h"
#include "runtime/shared_core.h"

namespace rejoin::node {

class Doors;

// Whoever moved the core publishes before letting go of its lock: that hands the next batch to the
// disk thread, notices to watchers, log and waiting threads, and wakes the network thread when
// there may be something to send. So nothing is polled, and an idle node sleeps until the core's
// next deadline.
class Runtime : public std::enable_shared_from_this<Runtime> {
 public:
  static Result<std::shared_ptr<Runtime>> open(NodeOptions options);
  ~Runtime();
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // Writes what is not durable yet, ends all threads and waits. Again: nothing.
  void stop();

  // ---- Spaces, as Space has it ----
  Status open_space(const std::string& name, SpaceOptions options);
  Result<Committed> transact(const std::string& space, const std::string& author,
                             const std::string& note,
                             const std::function<Status(Transaction&)>& write);
  Result<Committed> write_defaults(const std::string& space,
                                   const std::function<Status(Transaction&)>& write);
  Result<Committed> decrement_or_ask(const std::string& space, const Path& counter,
                                     std::int64_t amount,
                                     const std::function<Status(Transaction&)>& write,
                                     const std::string& author, const std::string& note,
                                     std::chrono::milliseconds timeout);
  Status answer_requests(const std::string& space, const AnswerRule& rule);
  void stop_answering(const std::string& space, const Path& counter);
  void read(const std::string& space, const std::function<void(const Document&)>& look);
  Status wait(const std::string& space, const Goal& goal, std::chrono::milliseconds timeout);
  std::uint64_t watch(const std::string& space, const Path& path, Watches::Callback on_change);
  void unwatch(std::uint64_t id);

  // The archive, where this space keeps its history, once it has all that the space shows: it gets
  // events when they are durable.
  Result<std::shared_ptr<const history::Archive>> archive_of(const std::string& space);
  // The same, after waiting up to the deadline for events that peers are being asked for.
  using Deadline = std::chrono::steady_clock::time_point;
  Result<std::shared_ptr<const history::Archive>> archive_of(const std::string& space,
                                                             Deadline deadline);
  static Deadline default_history_deadline();
  // Runs `query`, which returns a Result. While it fails because events are missing, runs it again
  // until the deadline.
  template <class Query>
  auto with_missing_events(const std::string& space, Deadline deadline, const Query& query) {
    for (;;) {
      auto outcome = query();
      if (outcome || !wait_for_events(space, outcome.error(), deadline)) return outcome;
    }
  }
  struct RevertCommit {
    Committed committed;
    Reverted reverted;
    Dot event;  // that was undone, or done again
    bool redone = false;
  };
  using EventCheck = std::function<Status(const Event&)>;  // whether it may be turned
  Result<RevertCommit> revert(const std::string& space, const Dot& event, const std::string& author,
                              const std::string& note, const EventCheck& check = {},
                              Deadline deadline = default_history_deadline());
  Result<RevertCommit> step(const std::string& space, bool redo, std::span<const Path> places,
                            const std::string& author, const std::string& note,
                            const EventCheck& check = {},
                            Deadline deadline = default_history_deadline());
  struct EraseCommit {
    Committed committed;
    std::string id;
  };
  Result<EraseCommit> erase(const std::string& space, const Path& path, const std::string& author,
                            const std::string& note);
  std::vector<Erasure> erasures(const std::string& space) const;

  // ---- The node ----
  const NodeOptions& options() const { return options_; }
  const SharedCore& core() const { return core_; }
  NetworkThread& network() { return network_; }
  DiskThread& disk() { return disk_; }
  const MemoryBound& memory() const { return memory_; }
  const MemberChanges& member_changes() const { return member_changes_; }
  // Has what `sync_every` keeps back written, and waits for that.
  void end_sync_window(std::chrono::milliseconds patience);
  Doors& doors() { return *doors_; }
  PeerChanges& peers() { return peer_changes_; }
  const std::string& set_aside_store() const { return set_aside_store_; }

  SpaceStatus status(const std::string& space) const;
  std::vector<SpaceStatus> status() const;
  LinkTroubles link_troubles() const;
  // How long each peer has been behind (LagAges), with a look at `spaces`, which were just asked
  // for.
  LagAges::Ages lag_ages(const std::vector<SpaceStatus>& spaces);
  std::vector<AffinityCandidate> nodes_for(std::string_view session,
                                           const std::optional<std::string>& region);

  // What an admin's request to stop does; without one it is refused.
  void on_stop_request(std::function<void()> handler);
  bool request_stop();

 private:
  explicit Runtime(NodeOptions options);
  Status start();
  Result<std::unique_ptr<SqliteStorage>> open_store();
  void wait_for_own_id(const std::string& space);
  void end_sync_window_for(const std::string& space, const Goal& goal);

  // All with the core's lock held.
  Result<Committed> commit_for_caller(const SharedCore::Mover& core, const std::string& space,
                                      const std::string& author, const std::string& note,
                                      const std::function<Status(Transaction&)>& write);
  void publish(const SharedCore::Mover& core, bool send_soon);
  void take_notices(const SharedCore::Mover& core);
  bool answer_requests(const SharedCore::Mover& core);
  void note_opened(const std::string& space);
  void look_for_erasures(const SharedCore::Mover& core, const std::string& space);

  void begin_erasing();
  // Writes checkpoints of these spaces and then leaves nothing else of them in the store's files.
  Status scrub_storage(const std::set<std::string>& spaces);
  // Returns whether a query that failed with `error` should run again.
  bool wait_for_events(const std::string& space, const Error& error, Deadline deadline);
  Result<RevertCommit> turn(const history::Archive& archive, const std::string& space,
                            const EventPtr& event, bool redo, const std::string& author,
                            const std::string& note, const EventCheck& check);

  NodeOptions options_;  // who the peers are may change (PeerChanges)
  std::string set_aside_store_;
  Waits waits_;
  Watches watches_;
  LagAges lag_ages_;
  MemberChanges member_changes_;
  MemoryBound memory_{options_.memory_max, watches_};
  SharedCore core_;
  Contacts contacts_;
  Histories histories_;
  DiskThread disk_;
  NetworkThread network_;
  PeerChanges peer_changes_;
  const std::unique_ptr<Doors> doors_;

  // Under the core's lock.
  RightsAnswers answers_;
  RightsAnswers handovers_;  // rules that last until the next answer_requests()
  bool has_started_ = false;
  std::unique_ptr<Erasing> erasing_;                            // once a space asks for it
  std::map<std::string, std::set<std::string>> erased_before_;  // Erasing::Node::done_before

  std::chrono::steady_clock::time_point started_at_;
  std::atomic<bool> just_started_{false};

  std::mutex stop_mutex_;  // one stop() at a time
  bool stopped_ = false;
  std::mutex stop_handler_mutex_;
  std::function<void()> stop_handler_;
};

}  // namespace rejoin::node
