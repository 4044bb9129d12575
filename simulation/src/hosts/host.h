// One simulated machine: a process with the protocol core in it, a disk, and clocks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "check/write_times.h"
#include "core/core.h"
#include "core/rights.h"
#include "disks/disk.h"
#include "hosts/host_process.h"
#include "network/luck.h"
#include "network/network.h"
#include "network/priority_schedule.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/simulation/random.h"
#include "rejoin/simulation/workload.h"
#include "timeline/event_queue.h"
#include "timeline/trace.h"

namespace rejoin::simulation {

class Host;

inline constexpr std::int64_t epoch_micros = 1'750'000'000'000'000;  // the Unix time of each start

// Who hears what happens on a host.
class HostObserver {
 public:
  virtual ~HostObserver() = default;
  // The space's clock is another than when this was called last (or than at the start).
  virtual void clock_moved(Host& host, const std::string& space) = 0;
  // The process writes under this id in this space from now on.
  virtual void writes_as(Host& host, const std::string& space, const ReplicaId& replica) = 0;
  virtual void send(Host& from, node::Send send) = 0;
  virtual void dial(Host& from, const node::Dial& dial) = 0;
  // The TTL of an entry has ended on this host.
  virtual void expired(Host& host) = 0;
  virtual void answered(Host& host, const node::RightsAnswers::Answer& answer) = 0;
  virtual void notice(Host& host, const node::Notice& notice) = 0;
  // The core passes on a peer's message to the host's histories, which are not simulated.
  virtual void history(Host& host, const node::HistoryMessage& message) = 0;
  virtual void attachment(Host& host, const node::AttachmentMessage& message) = 0;
  // The store turned out to be damaged while the process uses it: whoever runs it restarts it.
  virtual void store_damaged(Host& host) = 0;
  virtual void broken(Promise promise, const std::string& what) = 0;  // the run has failed
  virtual void count(const std::string& what, std::uint64_t by) = 0;  // for the summary
};

// What is the same for all hosts of a run.
struct HostServices {
  EventQueue& queue;
  PrioritySchedule& schedule;
  Network& network;
  Trace& trace;
  HostObserver& observer;
  std::vector<Workload::Space> spaces;
  std::unordered_map<std::string, NodeIndex> index_of;  // by name, also a former one
  // Unless it is null, it makes the core of each start, and the application's runtime around it.
  std::function<std::shared_ptr<HostProcess>(Host&, node::CoreOptions)> make_process = {};
};

struct HostOptions {
  node::CoreOptions core;  // with `carried` the node opens no space by itself
  bool listens = true;     // otherwise peers reach it only over the connections that it opens
  bool has_key = true;
  std::set<std::string> keys = {};  // the nodes whose keys it accepts; empty: all
  DiskOptions disk;
  Duration wall_skew{0};
  std::int64_t drift_ppm = 0;
  // Looks at a space when the core says that it changed, as a real node does, not after each input.
  bool trusts_notices = false;
  bool has_load_faults = true;  // loads of evicted cells stall and fail
  // Unless it is 0, the application commits through leases, and holds a space for up to so long.
  Duration uses_spaces_for{0};
};

// Drives a Core as the runtime does: each input is followed by sending what it wants to send,
// writing what it wants to keep, and setting its next deadline.
class Host {
 public:
  // What the run knows of one space here, beside what the core says.
  struct SpaceView {
    Clock clock;  // as last reported to the observer
    // The same as the document had it, which is quicker to compare; `retired` is unset at a start.
    Clock named;
    std::optional<StateHash> retired;
    Clock on_disk;       // what a restart would show now, if the disk does not lie
    Clock ever_on_disk;  // the same, over all disks that this host ever had
    Clock sent_early;    // own writes that may have left before they were durable
    ReplicaId writer;
    StateHash loaded;  // of the state that the process found on its disk
    std::optional<WallTime> next_expiry;
    const Document* document = nullptr;  // of the process that runs; null: not open
    bool is_noticed = false;             // since it was last looked at
  };

  // A copy of a disk, with what the run knows about its contents.
  struct Image {
    std::shared_ptr<const Disk> disk;
    std::map<std::string, Clock> on_disk;
    node::Badge badge;
    HybridTime last_time;
    WriteTimes::Bounds time_bounds;
    std::optional<node::ClockRecord> clock_record;
  };

  Host(NodeIndex index, HostOptions options, HostServices& services, Random random);
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  NodeIndex index() const { return index_; }
  const std::string& name() const { return name_; }  // in the scenario
  const std::string& member_name() const { return options_.core.name; }
  bool up() const { return core_ != nullptr; }
  bool paused() const { return paused_; }
  // As the process has it now: empty where it has not opened the space yet.
  // It does not wake a dormant space, so that checks cannot hide a missed deadline.
  const Document& document(const std::string& space) const;
  // What an application does before it reads.
  void wake(const std::string& space);
  template <class Writes>
  bool is_durable(const std::string& space, const Writes& writes) const {
    return dormant_.contains(space) && !core_->is_awake(space)
               ? document(space).clock_with_retired().includes(writes)
               : core_->durable_here(space, writes);
  }
  bool has_all_spaces() const;
  // A deep check has loaded everything, which a node with a memory limit never does.
  void trim_after_check();
  node::Core& core() { return *core_; }
  const node::Core& core() const { return *core_; }
  const node::CoreOptions& core_options() const { return options_.core; }
  // With whom it talks of its own accord; while it is down, with whom it would begin.
  std::vector<std::string> neighbours() const {
    return up() ? core_->neighbours() : options_.core.peers;
  }
  // Those that this node is to have. Of any other space() says that nothing is here.
  const std::map<std::string, SpaceView>& spaces() const { return spaces_; }
  const SpaceView& space(const std::string& name) const {
    static const SpaceView absent;
    const auto found = spaces_.find(name);
    return found == spaces_.end() ? absent : found->second;
  }
  node::Now local_now() const;
  Duration virtual_time_of(Duration monotonic) const;
  Duration clock_error() const;  // of the wall clock
  // Of all processes that ran here and have ended.
  const node::CoreCounters& past_counters() const { return past_counters_; }

  // False when the disk cannot be read: the process has ended again.
  bool start();
  // The process is gone. `keep_disk` false: the store with it.
  void crash(bool keep_disk);
  // Of one that is down: another member, with an empty disk, starts here next.
  void become(const std::string& member);
  // The disk must be copyable.
  Image image() const;
  // These require that the process is down.
  void install(const Image& image);
  void forget_badge();
  void mark_restored();  // as `rejoin restore` does
  // Uses the other host's configuration, and therefore its name, until restore_config().
  void copy_config(const Host& from);
  void restore_config();
  bool has_copied_config() const { return own_options_.has_value(); }
  bool listens() const { return options_.listens; }
  bool accepts_key_of(const Host& peer) const;
  // How much memory is available for the data that peers send.
  void set_room(std::size_t bytes);
  bool is_writing() const { return unacknowledged_.has_value(); }
  // `recorded`: as a fault of its own.
  void pause(bool recorded = true);
  void resume();
  Status answer_requests(const std::string& space, const node::AnswerRule& rule);
  void jump_wall_clock(Duration by) {
    const WriteTimes::Wall before = wall();
    wall_skew_ += by;
    times_.note_jump(before, wall());
  }
  Disk& disk() { return *disk_; }
  std::uint64_t life() const { return life_; }  // differs for each process
  // The disk of the crashed process holds a batch that was not acknowledged. Nobody has seen it,
  // and if damage takes it nobody need notice: so it is not to be damaged.
  bool keeps_unacknowledged() const { return keeps_unacknowledged_; }
  // How many disks this host has lost with all that was on them.
  std::uint64_t disks_lost() const { return disks_lost_; }
  // How often the disk gave back less than it had acknowledged, because it lied or was damaged.
  std::uint64_t disk_betrayals() const { return disk_betrayals_; }

  // What the runtime does when a connection is lost, and from time to time.
  void doubt(const std::string& peer);
  void free_idle_memory();

  // Gives the running core an input that the workload knows nothing about.
  void operate(const std::function<void(node::Core&)>& input) {
    input(*core_);
    pump();
  }

  // Removes it from the configuration of a running node, and reloads that.
  void withdraw_key(const std::string& name) {
    options_.core.public_keys.erase(name);
    operate(
        [&](node::Core& core) { core.set_public_keys(options_.core.public_keys, local_now()); });
  }

  // ---- For a HostProcess ----
  void declare(const Workload::Space& space);  // it is opened at each start from now on
  void record_commit(const std::string& space, const Event& event);  // does not use the core
  void note_writer(const std::string& space, const Event& event);

  // From the members; false when it is none.
  bool take_out(const std::string& member);
  // From now on also talks to this peer.
  void meet(const std::string& peer);
  // Processes that start here speak a version of the protocol that the others do not know.
  bool other_version() const { return other_version_; }
  void set_other_version(bool other) { other_version_ = other; }

  // False when the process is down or its queue is full.
  bool receive(const std::string& from, std::string bytes);
  // What the commit wants sent and written follows as an action of its own, at the same time: the
  // caller can first take note of what it wrote.
  Result<node::Committed> transact(const std::string& space, const std::string& author,
                                   const std::function<Status(Transaction&)>& write);

 private:
  struct Writing {
    std::shared_ptr<const node::PersistBatch> batch;
    std::map<std::string, Clock> clocks;  // of each durable space when the batch was handed out
    HybridTime last_time;                 // of what was written in them until then
  };
  struct Waiting {
    std::string from;
    std::string bytes;
  };

  Result<std::vector<node::StoredSpace>> load_all(const std::shared_ptr<CellCache>& cache,
                                                  std::size_t& returned);
  void note_dormancy(node::Outputs& outputs);
  struct SpaceLock;
  bool lends() const { return !services_.make_process && options_.uses_spaces_for > Duration(0); }
  Result<node::Committed> transact_in_lease(const std::string& space, const std::string& author,
                                            const std::function<Status(Transaction&)>& write);
  void lend_spaces();
  void collect_leases();
  std::shared_ptr<const node::PersistBatch> take_draft();
  void read_ahead(const node::Load& load);
  void expire_in_lease(const std::string& space);
  void release_spaces();
  void pump_soon(Duration delay = Duration(0));
  void lose_disk();
  node::Badge complete(const node::Badge& badge);
  void take_config(HostOptions options);
  template <class Input>
  void give_input(const Input& input) {
    limit_loads(true);
    options_.has_load_faults ? disk_->with_failing_loads(input)
                                                         : input();
    limit_loads(false);
  }
  // The node's own operations are limited. Checks read all of its state.
  void limit_loads(bool is_limited) const;
  void check_memory();
  void pump();
  Duration pump_once();  // returns the next deadline
  bool answer_requests();
  void begin_load(node::Load load);
  void finish_load(node::Load load);
  void begin_writing(std::shared_ptr<const node::PersistBatch> batch);
  void finish_writing();
  void note_durable(const Writing& writing);
  // Holds what a restart shows or would show against what the disk had acknowledged. `lied`: the
  // disk did, until now. True: the store is damaged and was set aside.
  bool judge(Result<std::vector<node::StoredSpace>>& stored, bool lied);
  void find_document(const std::string& name, SpaceView& space);
  void look_for_changes();
  WriteTimes::Wall wall() const;
  void note_early_sends(const std::string& space);
  void check_write(const std::string& space, const Event& event);
  void set_timer(Duration deadline);
  void trace(const std::string& text);
  void mark(Recording::MarkKind kind, const std::string& text);

  NodeIndex index_;
  HostOptions options_;
  std::shared_ptr<CellCache> cache_;        // of the process
  std::optional<HostOptions> own_options_;  // while it uses another host's
  const std::string name_ = options_.core.name;
  HostServices& services_;
  Random random_;
  Luck disk_luck_;
  std::unique_ptr<Disk> disk_;
  Duration sync_median_{0};

  std::shared_ptr<node::Core> core_;
  std::shared_ptr<HostProcess> process_;  // null without an application
  node::RightsAnswers answers_;
  std::map<std::string, std::shared_ptr<SpaceLock>> space_locks_;
  std::set<std::string> uncollected_;
  std::shared_ptr<node::Lease> in_transaction_;  // the core must not take it back meanwhile
  Random lease_random_ = random_.fork(UINT64_MAX);
  std::uint64_t life_ = 0;  // of this process: what is scheduled for an earlier one means nothing
  const Document nothing_{ReplicaId{}};
  std::vector<Workload::Space> declared_;  // for this node
  std::map<std::string, SpaceView> spaces_;
  std::map<std::string, std::shared_ptr<Document>> dormant_;
  std::set<ReplicaId> borrowed_;  // ids of another host that came with a copy of its disk
  bool has_new_image_ = false;    // that has not been loaded yet
  std::size_t room_ = SIZE_MAX;
  std::optional<Writing> writing_;
  std::optional<Writing> unacknowledged_;  // the last batch, until it is durable
  Duration timer_at_ = Duration::max();
  bool keeps_unacknowledged_ = false;
  bool other_version_ = false;
  bool paused_ = false;
  bool pause_recorded_ = false;
  bool write_done_while_paused_ = false;
  std::deque<Waiting> held_;  // while paused
  std::vector<node::Load> held_loads_;
  Duration wall_skew_{0};
  WriteTimes times_;
  HybridTime last_time_on_disk_;
  Duration boot_{0};
  std::uint64_t disks_lost_ = 0;
  std::uint64_t disk_betrayals_ = 0;
  node::CoreCounters past_counters_;
};

void add(node::CoreCounters& to, const node::CoreCounters& from);

}  // namespace rejoin::simulation
