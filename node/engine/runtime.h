// Gives the protocol's state machine real sockets, a real disk, real time and threads.
//
//   runtime_start.cpp   how a node starts and stops
//   runtime.cpp         what else callers ask of a space, and what follows each move of the core
//   runtime_callbacks.cpp  watches and asynchronous waits
//   runtime_erasing.cpp erasure requests
//   runtime_access.cpp  reads, transactions, and loading ahead of them
//   runtime_ownership.cpp, runtime_rights.cpp  writes that wait for ownership or escrow rights
//   runtime_spaces.cpp  waking, closing, repairing, dropping and deleting a space
//   runtime_driven.cpp  the same runtime in the simulator, without those threads that do I/O
//   shared_core.h       the core and its lock
//   spaces/             the locks of spaces
//   network_thread.h    owns the transport: receives, ticks the core, sends what it gives out
//   disk_thread.h       writes one batch after the other, with no lock held
//   load_threads.h      make the disk reads that the core asks for
//   attachments/        the attachment protocol on this node
//   callbacks/          the threads that run the application's callbacks, and what triggers them
//   device/             little memory, a clock that is not set, a sync window
//   fleet/              enrolment, and the keys of devices
//   peers/              whom the node ought to hear, and changing that
//
// Other threads: one writes the log (monitoring/log_queue.h), and two maintain histories and
// erasures. Callers run transactions and reads themselves, under the lock of their space.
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

#include "base/backup_schedule.h"
#include "base/space_observer.h"
#include "core/core.h"
#include "core/rights_sharing.h"
#include "engine/attachments/node_attachments.h"
#include "engine/callbacks/callback_threads.h"
#include "engine/callbacks/waits.h"
#include "engine/callbacks/watches.h"
#include "engine/device/memory_bound.h"
#include "engine/disk_thread.h"
#include "engine/driver.h"
#include "engine/histories.h"
#include "engine/load_threads.h"
#include "engine/monitoring/cache_lookups.h"
#include "engine/monitoring/fills.h"
#include "engine/monitoring/health.h"
#include "engine/monitoring/log_queue.h"
#include "engine/monitoring/member_changes.h"
#include "engine/monitoring/readiness.h"
#include "engine/network_thread.h"
#include "engine/peers/contacts.h"
#include "engine/peers/peer_changes.h"
#include "engine/shared_core.h"
#include "history/erasing/erasing.h"
#include "platform/forks.h"
#include "rejoin/api/options.h"
#include "rejoin/node/encryption.h"
#include "rejoin/node/node_handle.h"

namespace rejoin::node {

// The error for a space that is not open, with the reason if it was removed.
Error space_not_open(const Core& core, const std::string& space);

// Whoever moved the core publishes before letting go of its lock: that hands the next batch to the
// disk thread, notices to watchers, log and waiting threads, and wakes the network thread when
// there may be something to send. So nothing is polled, and an idle node sleeps until the core's
// next deadline.
class Runtime : public std::enable_shared_from_this<Runtime> {
 public:
  // Is asked before decrement_or_ask() takes from a counter.
  using DecrementCheck = Status (*)(const MapView& root, const Path& counter);
  static Result<std::shared_ptr<Runtime>> open(NodeOptions options, DecrementCheck check_decrement,
                                               std::shared_ptr<SpaceObserver> observer);
  ~Runtime();
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // Writes what is not durable yet, ends all threads and waits. Again: nothing. `stop_clients` is
  // called when all waits have ended, while the directory is still locked.
  void stop(const std::function<void()>& stop_clients = [] {});
  bool is_in_forked_child() const { return platform::fork_depth() != fork_depth_; }
  StopProgress hand_over();  // Core::hand_over
  void log(LogEntry entry) { log_.write(std::move(entry)); }

  // ---- In the simulator. The driver must be the current machine, and outlive stop() ----
  static std::shared_ptr<Runtime> driven_by(RuntimeDriver& driver, NodeOptions options,
                                            CoreOptions core, DecrementCheck check_decrement);
  // The driver uses it while no other thread runs, and releases its spaces before one does.
  std::shared_ptr<Core> driven_core();
  NodeHandle handle();
  void start_driven();  // once the stored spaces are open
  bool is_driven() const { return driver_ != nullptr; }
  void enter_machine() const;  // before a call through a handle
  void collect();              // before the driver takes the core's outputs
  // Passes the outputs on to watches and waits. Returns whether that has moved the core again.
  bool follow(const Outputs& outputs);
  void read_ahead(const Load& load);  // as a load thread does
  void crash();  // refuses all writes and ends all waits; call stop() on a thread afterwards
  Status require_real(const std::string& feature) const;

  // ---- Spaces, as Space has it ----
  Status open_space(const std::string& name, SpaceOptions options);
  enum class Publish : std::uint8_t { now, at_flush };
  using Write = std::function<Status(Transaction&)>;
  // Before `write` runs, `*is_owner` is set to whether it may be exclusive.
  Result<Committed> transact(const std::string& space, const std::string& author,
                             const std::string& note, const Write& write,
                             Publish when = Publish::now, bool* is_owner = nullptr);
  // The same under the node's lock, for a `write` that uses the core.
  Result<Committed> transact_in_core(const std::string& space, const std::string& author,
                                     const std::string& note, const Write& write,
                                     bool* is_owner = nullptr);
  void flush() { core_.collect_now(); }
  Result<Committed> write_defaults(const std::string& space,
                                   const std::function<Status(Transaction&)>& write);
  Result<Committed> decrement_or_ask(const std::string& space, const Path& counter,
                                     std::int64_t amount,
                                     const std::function<Status(Transaction&)>& write,
                                     const std::string& author, const std::string& note,
                                     std::chrono::milliseconds timeout);
  Status answer_requests(const std::string& space, const AnswerRule& rule);
  RightsFetch rights_fetch(const std::string& space, const Path& counter, std::int64_t amount,
                           std::chrono::milliseconds timeout);
  Status fetch_rights(const std::string& space, const Path& counter, std::int64_t amount,
                      std::chrono::milliseconds timeout);
  Status read(const std::string& space, const std::function<void(const Document&)>& look);
  Clock clock_of(const std::string& space) const;
  bool may_load(const std::string& space) const;  // Space::has_evicted()
  // Without `may_wait`, `busy` if the disk must be read.
  Status load(const std::string& space, std::span<const Path> paths, bool may_wait);
  Status wait(const std::string& space, const WaitCondition& condition,
              std::chrono::milliseconds timeout);
  Status check(const std::string& space, const WaitCondition& condition);

  using Cancel = std::function<void()>;  // keeps the runtime alive
  Cancel async_wait(const std::string& space, WaitCondition condition, Waits::Done done);
  Cancel wait_then(const std::string& space, const WaitCondition& condition,
                   std::chrono::milliseconds timeout, std::function<void(Status)> done);
  Cancel watch(const std::string& space, NamedPath path, Watches::OnChange on_change);

  Result<Cancel> want_ownership(const std::string& space);
  Status wait_for_ownership(const std::string& space);  // after that
  Cancel request_ownership(const std::string& space, std::function<void(Status)> done);
  Status reclaim_ownership(const std::string& space);

  struct EraseCommit {
    Committed committed;
    std::string id;
  };
  Result<EraseCommit> erase(const Space& space, const Path& path, const std::string& author,
                            const std::string& note);
  std::vector<Erasure> erasures(const std::string& space);

  // ---- Spaces, as NodeHandle has it ----
  Status close_space(const std::string& name);
  Status drop_space(const std::string& name, const std::string& peer,
                    std::chrono::milliseconds timeout, bool discard);
  Status delete_space(const std::string& name, const std::string& author,
                      std::chrono::milliseconds timeout);
  Status repair_space(const std::string& name, const std::string& peer,
                      std::chrono::milliseconds timeout);

  // ---- Devices and clusters, as NodeHandle has it ----

  Result<std::string> invite_device(const std::string& name, const std::string& alias,
                                    std::chrono::milliseconds valid_for, const std::string& author);
  Status revoke_device(const std::string& name, const std::string& author, bool removes);
  Status confirm_restore(bool releases_rights);
  Status discard_local_held_write(const std::string& space, const std::string& id);
  Status remove_member(const std::string& member, const std::string& author);
  Status admit_member(const std::string& member, const std::string& author);
  Status merge_cluster(const std::string& peer, const std::string& author);

  // ---- The node ----
  const NodeOptions& options() const { return options_; }
  const SharedCore& core() const { return core_; }
  SharedCore& core() { return core_; }
  CallbackThreads& callbacks() { return callbacks_; }
  const CacheLookups& cache_lookups() const { return cache_lookups_; }
  NetworkThread& network() { return network_; }
  Readiness& readiness() { return readiness_; }
  Fills& fills() { return fills_; }
  ListenerReport& listener_report() { return listener_report_; }
  DiskThread& disk() { return disk_; }
  std::atomic<bool>& has_held_files() { return has_held_files_; }  // a HeldFiles exists
  const MemoryBound& memory() const { return memory_; }
  const MemberChanges& member_changes() const { return member_changes_; }
  // Has what `sync_every` keeps back written, and waits for that.
  void end_sync_window(std::chrono::milliseconds patience);
  Histories& histories() { return histories_; }
  NodeAttachments& attachments() { return attachments_; }
  Result<SpacePin> follow_attachments(const std::string& space);
  void sync_now();  // ends the sync window without waiting
  PeerChanges& peers() { return peer_changes_; }
  // Set before any other thread can ask for it. Null in a build without REJOIN_S3.
  void set_backups(std::unique_ptr<BackupSchedule> backups) { backups_ = std::move(backups); }
  BackupSchedule* backups() const { return backups_.get(); }
  const std::string& set_aside_store() const { return set_aside_store_; }

  SpaceStatus status(const std::string& space) const;
  Result<std::vector<SpaceStatus>> status_after(const std::string& after, std::size_t count) const;
  // Of the spaces that are awake or, to show the peers, of one that is not.
  std::vector<SpaceStatus> awake_status() const;
  LinkTroubles link_troubles() const;
  // How long each peer has been behind (LagAges), with a look at `spaces`, which were just asked
  // for.
  LagAges::Ages lag_ages(const std::vector<SpaceStatus>& spaces);
  std::vector<AffinityCandidate> nodes_for(std::string_view session,
                                           const std::optional<std::string>& region);

 private:
  Runtime(NodeOptions options, CoreOptions core, DecrementCheck check_decrement);
  Status start();
  void stop_step(bool& is_done, const std::function<void()>& step);
  void stop_engine(const std::function<void()>& stop_clients);
  void close_files();
  Cancel cancellation(std::function<void(Runtime&)> cancel);
  std::uint64_t add_wait(const std::string& space, WaitCondition condition, Waits::Done done);
  std::uint64_t add_wait(const std::string& space, Waits::Test test, Waits::Done done);
  void log_exception(const CallbackThreads::Label& callback, const std::string& what);
  Result<std::unique_ptr<SqliteStorage>> open_store();
  // Writes to a system space, and returns when that is durable and the transport has its keys.
  Status record(const std::string& space, const std::function<Status(Core&)>& write);
  void wait_for_own_id(const std::string& space);
  Result<SpacePin> wake_to_write(const std::string& space);
  Status note_stored_erasures(const StoredSpace& space);
  void end_sync_window_for(const std::string& space, const WaitCondition& goal);
  // Returns whether the test holds, which it does not if the node stops; nothing at the deadline.
  std::optional<bool> wait_until(const std::string& space, const Waits::Test& test,
                                 std::chrono::steady_clock::time_point deadline);
  Status wait_or_explain(const std::string& space, const Waits::Test& test,
                         std::chrono::milliseconds timeout,
                         const std::function<std::string()>& explain);
  Status wait_for_rights(const std::string& space, std::chrono::milliseconds timeout);
  PatientDecrement::Options decrement_options(const std::string& space) const;
  Result<bool> admit_write(const std::string& space);
  Result<SpacePin> renew_lease(const std::string& space, Core::Access access);
  Result<SpacePin> publish_changes(const std::string& space);  // SpaceObserver::Pin
  // Whether a commit is sent without waiting for the disk, whose thread wakes the network
  // otherwise.
  bool leaves_at_once(const SpaceOptions& space) const {
    return !space.durable || options_.replicate_before_sync;
  }

  // Commits a caller's `write`, within the limits of the memory and of a clock that is not set.
  struct Conditions {
    const std::string& space;
    const Document* document;  // null if the space is not awake
    bool is_durable;
    Status room;  // MemoryBound::check_room()
    Now now;
  };
  using Commit = std::function<Result<Committed>(const std::string& author, const std::string& note,
                                                 const Write& write)>;
  Result<Committed> commit_checked(const Conditions& conditions, const std::string& author,
                                   const std::string& note, const Write& write,
                                   const Commit& commit);

  // All with the core's lock held.
  Result<Committed> commit_for_caller(const SharedCore::Mover& core, const std::string& space,
                                      const std::string& author, const std::string& note,
                                      const std::function<Status(Transaction&)>& write);
  Status check_readiness(const SharedCore::Mover& core, const std::string& space);
  void publish(const SharedCore::Mover& core, SharedCore::Outputs expected);
  void note_notices(const SharedCore::Mover& core, const std::vector<Notice>& notices);
  void note_removed(const SharedCore::Mover& core, const std::vector<RemovedSpace>& removed);
  void note_dormancy(const SharedCore::Mover& core, const std::vector<SuspendedSpace>& suspended,
                     const std::vector<std::string>& woken);
  void note_written(const SharedCore::Mover& core);
  bool answer_requests(const SharedCore::Mover& core);
  void log_load_failure(const std::string& space, const Status& loaded);
  void tell_observer(const SharedCore::Mover& core, const std::string& space,
                     const std::vector<Path>& paths);
  void add_carried_answers(const Core& core, const std::string& space);
  void look_for_erasures(const SharedCore::Mover& core, const std::string& space);

  void begin_erasing();
  // Writes checkpoints of these spaces and then leaves nothing else of them in the store's files.
  Status scrub_storage(const std::set<std::string>& spaces);

  UnlockedDirectory unlocked_;       // until the files are closed
  NodeOptions options_;              // who the peers are may change (PeerChanges)
  RuntimeDriver* driver_ = nullptr;  // null on a real machine, and after stop()
  std::string set_aside_store_;
  const std::uint64_t fork_depth_ = platform::fork_depth();
  LogQueue log_;
  CallbackThreads callbacks_;
  Waits waits_;
  Watches watches_{callbacks_};
  CacheLookups cache_lookups_;
  LagAges lag_ages_;
  Readiness readiness_{options_};
  MemberChanges member_changes_;
  MemoryBound memory_{options_.memory_max, log_};
  SharedCore core_;
  Contacts contacts_;
  Histories histories_;
  NodeAttachments attachments_{options_, core_, histories_, log_};
  DiskThread disk_;
  LoadThreads loads_{core_, options_.memory_max != 0 ? 1U : 4U};  // each may load much
  NetworkThread network_;
  PeerChanges peer_changes_;
  Fills fills_{options_, core_, network_.discovery(), log_};
  ListenerReport listener_report_;
  const DecrementCheck check_decrement_;
  std::shared_ptr<SpaceObserver> observer_;  // may be null
  std::atomic<bool> has_held_files_{false};
  std::unique_ptr<BackupSchedule> backups_;

  // Under the core's lock.
  RightsAnswers answers_;
  RightsSharing sharing_;
  RightsAnswers handovers_;         // rules that last until the next answer_requests()
  std::set<std::string> observed_;  // spaces whose changed paths the observer needs
  bool has_started_ = false;
  std::set<std::string> still_stored_;  // removed spaces, until a batch has deleted them
  std::vector<std::string> deleting_;   // by the batch in flight
  std::unique_ptr<Erasing> erasing_;    // once a space asks for it
  std::map<std::string, std::set<std::string>> erased_before_;  // Erasing::Node::was_done_before

  std::chrono::steady_clock::time_point started_at_;
  std::atomic<bool> just_started_{false};
  std::atomic<std::chrono::steady_clock::time_point> rights_wait_from_{};

  std::mutex stop_mutex_;
  bool is_engine_stopped_ = false;
  bool are_files_closed_ = false;
};

}  // namespace rejoin::node
