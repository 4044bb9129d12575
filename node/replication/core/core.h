// The replica protocol: a state machine without I/O.
//
//   in:  a message, a tick, a local commit, a storage completion, each with the time now
//   out: messages to send, batches to persist, notices for the application, the next deadline
//
// Time, randomness, network and disk are handed in. The runtime (runtime.h) gives it real ones, the
// simulator virtual ones; the code is the same. The same inputs give the same outputs, to the byte.
// One thread at a time. docs/internals/protocol.md describes messages and states.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "rejoin/api/space_options.h"
#include "rejoin/api/space_status.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/held_writes.h"
#include "rejoin/node/affinity.h"
#include "rejoin/node/clock_record.h"
#include "rejoin/node/committed.h"
#include "rejoin/node/core_counters.h"
#include "rejoin/node/devices.h"
#include "rejoin/node/history_policy.h"
#include "rejoin/node/member_status.h"
#include "rejoin/node/now.h"
#include "rejoin/node/space_names.h"
#include "store/storage.h"
#include "wire/message.h"

namespace rejoin::node {

// Least and greatest budget of a link: enough for chunks that are not all envelope, and a terabyte.
inline constexpr std::uint64_t link_bytes_per_second_min = 8192;
inline constexpr std::uint64_t link_bytes_per_second_max = std::uint64_t{1} << 40;

// Up to so many members everybody talks with everybody.
inline constexpr std::size_t mesh_members_max = 8;

// Members that find each other. Each talks with a few, in the manner of HyParView's active view
// (Leitao, Pereira and Rodrigues, "HyParView", 2007), chosen from all; those are the branches on
// which events travel (see docs/internals/protocol.md).
struct OverlayOptions {
  std::string endpoint;  // at which others dial this node; what it says is up to the transport
  std::string region;    // where it is; empty: not said
  // Cannot be dialled: talks with others of its own accord only.
  bool leaf = false;
  std::size_t neighbours =
      5;  // that are sought; up to three times as many are taken, leaves beside
  // The most leaves that are accepted as neighbours. By default there is no limit.
  std::size_t leaves_max = SIZE_MAX;
  // A neighbour that was not heard for CoreOptions::peer_timeout is suspected. If it has not denied
  // that by then it is dead.
  std::chrono::microseconds refute_within = defaults::refute_within;
  // One that was dead for so long, while more than half were alive, is taken out. 0: never.
  std::chrono::microseconds remove_dead_after{0};
  // Of a leaf: how the devices at its site reach it. They get it as Dial::endpoint.
  std::string site_contact = {};
  // The others remove this node if it stays away for so long after Core::hand_over(). 0: never.
  std::chrono::microseconds leave_after{0};
};

// What a node shows beside its name: it tells its disk, and those with whom it belongs, from others
// that are called alike (docs/internals/protocol.md, "Identity"). Whoever hosts the core keeps it
// beside the store.
struct Badge {
  std::uint64_t store = 0;    // drawn when the store is made; a copy of it has the same. 0: none
  std::uint64_t cluster = 0;  // drawn by one of the nodes that belong together
  bool settled = false;       // they have for long: it joins no others that have, too
  // The node that last ran on the store. Another one takes new replica ids. Empty: not known.
  std::string owner = {};

  // Set if the store was restored from a backup (docs/internals/replication.md, "Restores").
  struct Restore {
    std::uint64_t backup_millis = 0;
    std::vector<std::string> members = {};  // at that time
    bool is_answered = false;   // by all nodes that may have later writes, so rights can be used
    bool is_confirmed = false;  // by the operator, so a hub admits devices
    bool knows_claims = false;  // that the node made before it lost its disk
    std::map<std::string, std::int64_t> removals = {};  // the backup's removed_members_map

    friend bool operator==(const Restore&, const Restore&) = default;
  };
  std::optional<Restore> restore = {};

  friend bool operator==(const Badge&, const Badge&) = default;
};

struct CoreOptions {
  std::string name;  // of this node
  std::string cluster = "rejoin";
  std::vector<std::string> peers;  // neighbours that we talk to of our own accord
  // Every member's name, this node's included: removals are forgotten when all have seen them.
  // Empty: those in members_space, and Core::options() has them; where that is not open, this node
  // and its peers.
  std::vector<std::string> members;
  // Where there is one, `peers` are only asked first, and `members` is always found out.
  std::optional<OverlayOptions> overlay;
  // Without it a node is known by its name, and whom it meets by theirs.
  std::optional<Badge> badge;
  std::vector<SpacePattern> carried;

  // Every interval and threshold is an option, so that a simulation's seed may draw it.
  std::chrono::microseconds exchange_interval = defaults::exchange_interval;
  std::chrono::microseconds peer_timeout = defaults::peer_timeout;  // silence: no pushes
  std::chrono::microseconds resend_after = std::chrono::milliseconds(400);
  std::chrono::microseconds gap_report_interval = std::chrono::milliseconds(50);
  // Others' events go on to a peer that is not known to have them by then, plus two round trips.
  std::chrono::microseconds relay_delay = std::chrono::milliseconds(100);
  // How long a transfer may stand still (its peer silent, say) before it is given up.
  std::chrono::microseconds transfer_timeout = std::chrono::seconds(60);
  // A member that was silent for so long is no longer waited for before removals are forgotten.
  // When it comes back, the cells in which it differs are found by comparing.
  std::chrono::microseconds member_away_after = defaults::member_away_after;
  // The grace period of garbage collection. Removed elements, counter resets, removals that win
  // over additions, and unused replica ids are kept until all of `members` have stored them for
  // this long. Nothing of the kind is collected if `members` stays empty.
  std::chrono::microseconds forget_after = defaults::forget_after;
  // Nodes that have heard each other for so long belong together for good (Badge::settled).
  std::chrono::microseconds settle_after = std::chrono::hours(1);
  std::chrono::microseconds storage_retry_after = std::chrono::milliseconds(100);  // doubles to 5 s
  std::chrono::milliseconds clock_ahead_max = defaults::clock_ahead_max;
  std::size_t push_bytes_max = 256u << 10;   // of one Events message
  std::size_t recent_bytes_max = 32u << 20;  // events kept in memory a space, to resend
  std::size_t waiting_bytes_max = 8u << 20;  // events waiting for their dependencies, a space
  std::size_t catchup_bytes_max = 1u << 20;  // of events sent again before an answer
  std::size_t chunk_bytes = 128u << 10;      // at most; less on a thin link
  std::size_t chunk_window = 8;  // so many times chunk_bytes in flight a transfer, at most
  // What may be sent to one peer within any second; 0: no bound. Transfers wait for it. What is new
  // or small does not: it goes first, and leaves the transfers less. At least
  // link_bytes_per_second_min.
  std::uint64_t link_bytes_per_second = 0;
  // The size of a page of a disk-to-disk copy. Whole states of four times this size, or more, are
  // compressed and decoded in parts of this size.
  std::size_t part_bytes = 1u << 20;
  std::size_t outgoing_transfers_max = 4;  // at a time; each holds an encoded delta
  std::size_t incoming_transfer_bytes_max = std::size_t{4} << 30;  // all incoming ones together
  // States smaller than this are sent whole to who is behind what is forgotten, larger ones are
  // compared first.
  std::size_t compare_from_bytes = 16u << 10;
  std::size_t checkpoint_log_bytes = 4u << 20;      // log length at which dirty cells are written
  std::size_t persist_queue_bytes_max = 64u << 20;  // beyond it commits are `busy`
  std::size_t gated_bytes_max = 4u << 20;           // messages that wait for the disk
  std::size_t digests_per_message = 512;
  std::size_t strangers_max = 64;  // nodes that talk to us and are no peers of ours
  // A store may be a clone, a restored snapshot, or on a disk that lost acknowledged writes. Each
  // process therefore writes under new replica ids, and uses the escrow rights of the store's
  // earlier ids only after the other members have confirmed it. Off: the stored ids are used at
  // once, which saves a clock entry per restart, but then such a store loses writes and diverges.
  bool confirm_replica_ids = true;
  std::uint64_t random_seed[2] = {0, 0};  // for replica ids and the incarnation
  // While nothing changes, exchanges stretch up to this where the peer agrees, and the link is
  // idle. 0: never. A host that allows it calls Core::doubt when it loses a connection.
  std::chrono::microseconds idle_interval{0};
  // Bytes cost money on all links, or on those to these peers: exchanges stretch at once, and so
  // far. It is enough that one end says so.
  bool metered = false;
  std::vector<std::string> metered_peers = {};
  std::chrono::microseconds metered_idle_interval = defaults::metered_idle_interval;
  // What is written, here or by peers, waits for up to so long, and goes to the disk as one batch;
  // own writes leave only then. 0: at once. See Core::sync_now.
  std::chrono::microseconds sync_every{0};
  bool marks_replica_ids = false;  // new ones tell whose they are (rejoin/crdt/name_mark.h)

  // These apply to durable spaces.
  CellCache cache = {};  // the host creates the cache from these settings
  // A peer that has nothing of a space of this size gets a disk-to-disk copy.
  std::size_t copy_from_bytes = 32u << 20;
  // So does a peer whose delta would need more memory than this.
  std::size_t delta_bytes_max = std::size_t{512} << 20;
  std::size_t memory_max = 0;  // that fit_to_memory() has fitted these options to; 0: none

  // Of a hub. They need an overlay and a badge (docs/internals/fleets.md).
  std::vector<DeviceRule> devices = {};

  // For how long a forward jump of the wall clock deletes nothing, unless a peer confirms it.
  std::chrono::microseconds clock_doubt = defaults::clock_doubt;
  // The last one from Core::take_clock_record(), of an earlier process on this store.
  std::optional<ClockRecord> clock_record = {};

  // These apply after Core::open_catalog(). A durable space becomes dormant when it has been unused
  // for this long; 0: never.
  std::chrono::microseconds dormant_after = defaults::dormant_after;
  // Beyond this number, the least recently used spaces become dormant at once. A 32nd of it stay
  // awake however long they are unused.
  std::size_t awake_spaces_max = defaults::awake_spaces_max;

  // Of a hub: a message authentication code under a key that is not in its store. Without it, the
  // hub issues and accepts no proofs of enrolment.
  std::function<std::string(std::string_view)> authenticate = {};

  // A list, log or text keeps its removed elements until it has this many.
  std::size_t compact_after_removals = defaults::compact_after_removals;

  // Own events go to peers while they are being written to the disk, except in spaces with escrow
  // rights. A crash can then lose a write here that peers have, until they return it.
  bool sends_before_durable = false;

  // The keys of the configuration, including this node's own. A hub lists those of hubs for its
  // devices. The core checks none.
  PublicKeys public_keys = {};

  // An owner that does not pass a space on within this time counts as unreachable.
  std::chrono::microseconds ownership_wait = defaults::exclusive_wait;
  bool spread_rights = true;  // see RightsSharing
};

struct Send {
  std::string to;
  std::string bytes;
  const char* kind;  // kind_name of the body, for counters and traces
  // Which of the processes named `to` it is for (wire/routes.h); 0: any.
  std::uint64_t process = 0;
};

// Something the application or the operator should hear.
struct Notice {
  enum class Kind {
    changed,             // the space's state changed; `paths` when changes are tracked. One for
                         // everything since the last take_notices()
    progress,            // a clock moved (ours, what is durable here, or what a peer holds), or the
                         // space's replica id was confirmed
    divergence,          // equal clocks, unequal hashes: `detail` names the peer and both
    replica_id_changed,  // the last writes under our old id may be lost: we took a new one
    never_matches,       // a peer's digests differ for ever, though it has nothing else
    clock_ahead,         // a wall clock is wrong; times that are too far ahead are not adopted
    clock_right,         // after that, it is not any more
    malformed_message,   // dropped, with the reason
    rejected,            // a peer of another cluster or version
    disk_copied,         // another node runs on a copy of this one's disk, or the other way round
    name_doubled,        // two processes run under the peer's name
    space_opened,        // because a peer has it, and CoreOptions::carried says so
    storage_failed,  // a batch could not be written or, if `space` or `peer` is set, stored cells
                     // could not be loaded; it is retried
    peer_up,
    peer_down,
    member_suspected,  // `peer` may be dead: its neighbours do not hear it
    member_dead,       // or has been away for so long that it holds up garbage collection
    member_alive,      // after one of these
    repaired,          // the space's state was replaced by that of `peer`
  };
  Kind kind;
  std::string space;  // where it concerns one
  std::string peer;   // where it concerns one
  std::string detail;
  std::vector<Path> paths;
};

// How a member is to be reached, for the transport.
struct Dial {
  std::string peer;
  std::string endpoint;
  bool hang_up = false;  // it is no neighbour any more
};

// What members tell each other of the past. The core only passes it on: histories are not its own.
struct HistoryMessage {
  std::string peer;  // from, or to
  std::variant<transport::WantHistory, transport::History> body;
};

// The peers that can be asked for the missing events of a space.
struct HistorySources {
  std::vector<std::string> members = {};  // see Core::heard()
  // Those that are connected and may write the space, the most recently connected first.
  std::vector<std::string> devices = {};
};

// The core only routes these and checks the peer's permissions (docs/internals/attachments.md).
struct AttachmentMessage {
  std::string peer;  // the sender or the receiver
  transport::Attachment body;
};

// A connected peer that may read a space and supports attachments.
struct AttachmentPeer {
  std::string name;
  bool is_device = false;
  bool may_write = true;                 // otherwise its claims to hold content count for nothing
  std::uint64_t bytes_max = UINT64_MAX;  // of the content that it may make this node store

  friend bool operator==(const AttachmentPeer&, const AttachmentPeer&) = default;
};

// The state of a node's copies of one space's attachments.
struct AttachmentProgress {
  bool is_missing = false;                // it lacks content that it must fetch
  std::vector<std::string> holders = {};  // of that content, sorted
  std::string problem = {};               // why a fetch has failed, if that is known
  bool is_all_shared = false;             // other nodes hold all of its content too

  friend bool operator==(const AttachmentProgress&, const AttachmentProgress&) = default;
};

// The state of a link's queue of attachment chunks.
enum class AttachmentQueue : std::uint8_t { closed, empty, has_room, full };

// A wall clock that is further from the others than CoreOptions::clock_ahead_max.
struct ClockFlaw {
  std::string node;
  std::string what;         // a sentence, the same at every node that hears the same clocks
  bool is_certain = false;  // more than half of them agree on another time
};

// How far a node that is stopping has handed its writes to its peers (Core::hand_over).
struct StopProgress {
  std::vector<std::string> spaces = {};  // those with writes that no peer is known to have
  std::vector<std::string> peers = {};   // reachable ones that may still take or confirm writes
  bool awaits_members = false;  // this node may leave, and a member that stays may yet connect
  bool has_dormant = false;     // no peer is known to have all writes of the dormant spaces
};

// Disk reads that the core needs. The host makes them on any thread, and then calls Core::loaded().
struct Load {
  std::string space;
  Prefetch prefetch;  // for peers' events: call read()
  // Only a host that lends spaces gets one of these instead.
  std::function<void()> read_dormant = {};               // call it; it needs no lock
  std::function<void(const Document&)> read_ahead = {};  // pass it to Lease::read_ahead()
  std::uint64_t ticket = 0;
};

// A batch whose larger checkpoints are not encoded yet.
struct BatchDraft {
  struct Checkpoint {
    std::string space;
    std::function<void()> encode;  // it needs no lock; Core::collect() must follow
  };
  std::shared_ptr<const PersistBatch> batch;  // complete when all checkpoints are encoded
  std::vector<Checkpoint> checkpoints = {};
};

struct DropOptions {
  // Gives up a history that the peer lacks, and data that no peer can take: that of a damaged
  // space, and of one that this device may not write.
  bool discards = false;
  bool is_held = false;  // the peer is asked only after Core::release_drop()
};

// A space that has left this node.
struct RemovedSpace {
  std::string name;
  bool is_deleted = false;   // on all members; otherwise only the local copy was dropped
  bool was_durable = false;  // a batch lists it as dropped
};

// A space that has become dormant. The host destroys the document, with exclusive access to the
// core.
struct SuspendedSpace {
  std::string name;
  std::shared_ptr<Document> document;
};

// Keeps a space awake while it exists. Any thread may destroy it, also after the core.
using SpacePin = std::shared_ptr<const void>;

// Everything that a core wants after an input.
struct Outputs {
  std::vector<Send> sends;
  // All that waits to be durable, as one group commit; null when there is nothing, while one is in
  // flight, and for a while after one could not be written: then the same batch again. It may be
  // read from another thread.
  std::shared_ptr<const PersistBatch> batch;
  std::vector<Notice> notices;
  std::vector<Dial> dials;  // who is to be dialled from now on, and who no more
  std::vector<HistoryMessage> history;
  std::chrono::microseconds deadline;  // when tick() wants to be called next; max() when never
  std::vector<Load> loads = {};
  std::vector<RemovedSpace> removed = {};
  std::vector<AttachmentMessage> attachments = {};
  // Handle these in this order, and before `notices`.
  std::vector<SuspendedSpace> suspended = {};
  std::vector<std::string> woken = {};
};

class Lease;  // core/lease.h
class SpaceLock;

class Core {
 public:
  explicit Core(CoreOptions options, Now now);
  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  // ---- Spaces ----
  // Call it before any space is opened; durable spaces need it. Except for system spaces, they keep
  // only a cache of their cells in memory, and their documents may throw LoadError.
  void use_store(const PagedStorage& paged);
  const CellCache* cache() const;  // null without a store
  // Evicts what exceeds the cache. take_batch() does so too. Call it after reading a document.
  void trim_cache();
  // The next checkpoint removes the keys of deleted cells from the space's index, and any
  // incomplete copy of the space is discarded. `busy` while the status of its catch-up is
  // `storing`.
  Status forget_deleted(const std::string& space);

  // Opens a space that the storage gave back, or a new one. `invalid_argument` for a bad name or
  // one that is open already with other options; opening twice alike is fine.
  Status open_space(const std::string& name, SpaceOptions options, Now now);
  Status open_space(StoredSpace stored, Now now);
  // Writes a checkpoint, and then evicts all of the space. It stays open and replicated.
  Status close_space(const std::string& name);
  // Removes the local copy once `peer` has confirmed that it stores all of its writes and events,
  // and take_removed() reports that. Until then, or until cancel_drop(), local writes fail with
  // `busy`, and those of peers are ignored. The space cannot be opened again before a restart.
  Status drop_space(const std::string& name, const std::string& peer, Now now,
                    DropOptions drop = {});
  void release_drop(const std::string& name, Now now);
  std::string cancel_drop(const std::string& name);  // returns what the drop was waiting for
  // For drops. Returns the writes of a space with history whose events are not on this node's disk.
  using MissingEvents = std::function<Result<std::vector<MissingWrites>>(const std::string& space)>;
  void use_history(MissingEvents missing);
  // Deletes the space on all members, whether or not it is open here. Its name can never be used
  // again.
  Status delete_space(const std::string& name, const std::string& author, Now now);
  bool is_deleted(const std::string& name) const;
  // Why a space that is not open cannot be opened: it was dropped or deleted.
  Status check_available(const std::string& name) const;
  // Replaces the stored cells by a copy from `peer`, and keeps the writes that the peer lacks.
  Status repair_space(const std::string& name, const std::string& peer, Now now);
  bool is_repairing(const std::string& name) const;
  bool has_space(const std::string& name) const;
  std::vector<std::string> spaces() const;                                    // all, sorted
  std::optional<SpaceOptions> space_options(const std::string& space) const;  // nothing: not open
  // Spaces that are not open here, and the peers that are heard and have them.
  std::map<std::string, std::vector<std::string>> spaces_elsewhere() const;
  // Asserts that it is open, or was removed: then the document is empty.
  const Document& document(const std::string& space) const;
  // Whether what is read there now is all that a causal token stands for, or more.
  bool shows(const std::string& space, const Clock& token) const;
  // False from a restart until the first commit, while the node's escrow rights in the space await
  // confirmation by other members (CoreOptions::confirm_replica_ids). A `progress` notice follows
  // the confirmation.
  bool keeps_replica_id(const std::string& space) const;

  // ---- Dormant spaces (docs/internals/dormant-spaces.md) ----
  // A dormant space is open, but not in memory. Inputs wake it. Of the const functions,
  // has_space(), space_options(), status() and heard() describe it, document() aborts, and all
  // others treat it as a space that is not open. Spaces become dormant only in tick().

  // Allows dormancy if the store loads on demand, and opens the spaces that were awake when the
  // last process ended. Call it once, after opening the spaces that the storage has returned, and
  // before any other. `is_in_doubt`: as StoredSpace::last_writes_uncertain.
  Status open_catalog(bool is_in_doubt, Now now);
  // Also postpones the dormancy of a space that is awake. `not_found` if it is not open.
  Status wake(const std::string& space, Now now);
  bool is_awake(const std::string& space) const;
  // Postpones its dormancy, and returns whether it is awake. Safe on several threads at once.
  bool note_use(const std::string& space) const;
  SpacePin pin(const std::string& space) const;  // null unless it is awake; as safe
  // If the space becomes dormant, it wakes when the wall clock reaches this time at the latest. The
  // earliest such request counts, until the space wakes. Does nothing unless it is awake.
  void wake_by(const std::string& space, std::uint64_t wall_millis);
  std::vector<std::string> awake_spaces() const;  // sorted
  std::size_t awake_count() const;
  std::size_t dormant_count() const;
  // Whether a reachable peer may have writes to dormant or unknown spaces, because they have not
  // all been compared with its own since it connected.
  bool is_comparing_spaces() const;
  // The first `count` names of open spaces that are greater than `after`, in byte order.
  Result<std::vector<std::string>> space_names(const std::string& after, std::size_t count) const;

  // ---- Lending spaces to other threads (core/lease.h) ----
  // Any function that needs the document of a lent space takes its lock, also a const one. The core
  // then records the lease's commits, so it may have new outputs.

  // Returns a locked lock for a new lease. The core also lends spaces by itself, for reading ahead
  // and for checkpoints.
  using Lender = std::function<std::shared_ptr<SpaceLock>(const std::shared_ptr<Lease>&)>;
  void lend_with(Lender lender);  // call it once, before the functions below

  enum class Access : std::uint8_t { read, write };
  // Returns the space's lease, which is renewed at the next release_spaces(), or the error with
  // which transact() would refuse a write. A space has one lease and one lock for as long as it is
  // awake. System spaces cannot be lent.
  Result<std::shared_ptr<Lease>> lend(const std::string& space, Access access, Now now);
  // Replaces take_batch(). The next thread to use a space of the draft encodes its checkpoint, if
  // the host has not done so yet.
  BatchDraft take_draft();
  // The load that wakes a dormant space without a wait in wake(). Nothing if it is not dormant.
  std::optional<Load> begin_wake(const std::string& space);
  // Records the commits of the lease. Also does the work that the core has deferred because the
  // space was in use, and returns whether there was any. It never waits for the lock.
  bool collect(const std::string& space, Now now);
  // These return false instead of waiting for the lock. After the second, the space gets a
  // `progress` notice when it is free.
  bool try_take(const std::string& space) const;
  bool take_or_defer(const std::string& space) const;
  // Unlocks the spaces that the core has taken. References to their documents become invalid.
  void release_spaces();

  // ---- Inputs ----
  // Runs `write` in a transaction and commits it; what it returns in error aborts and is passed on.
  // `not_found` for a space that is not open, `limit_exceeded` for a long author or note, `busy`
  // when too much waits for the disk.
  Result<Committed> transact(const std::string& space, const std::string& author,
                             const std::string& note,
                             const std::function<Status(Transaction&)>& write, Now now);
  // Takes up an event that nobody's own id wrote (rejoin/crdt/defaults.h). Errors as above; nothing
  // is written where it is here already.
  Result<Committed> take_up(const std::string& space, const EventPtr& event, Now now);
  // Gives the kind of the message (kind_name of its body), "unknown" where it does not parse.
  const char* receive(const std::string& from, std::string_view bytes, Now now);
  // The same for the result of transport::decode(), which can run on any thread.
  const char* receive_decoded(const std::string& from, Result<transport::Message> message, Now now);
  void tick(Now now);
  // The batch with this ticket is durable, or could not be written (it is handed out again).
  void persisted(std::uint64_t ticket, const Status& outcome, Now now);
  void loaded(Load load, Now now);
  void track_changes(const std::string& space, bool enabled);
  // The next batch brings a checkpoint of this space, if it is durable, however short its log is;
  // with `whole`, one of all cells and not only of those that changed since the last.
  void checkpoint(const std::string& space, bool whole);
  // Somebody waits: all that is here comes with the next batch, whatever `sync_every` says.
  void sync_now();
  // About so many bytes of memory may be used for what peers send, until the next call. What does
  // not fit is dropped, and comes again by exchange. At first there is no bound.
  void set_room(std::size_t bytes);
  // Sets the size of the cell cache, up to that in the options, and lowers `awake_spaces_max` in
  // proportion. Does nothing unless the host pages.
  void resize_cache(std::size_t bytes);
  // From now on also talks to this peer of its own accord (beginning with a Hello). Nothing when it
  // is a peer already.
  void add_peer(const std::string& peer, Now now);
  // The other way round: talks with it only while it talks to this node. status() names it no more
  // when it is silent, until it has come back.
  void remove_peer(const std::string& peer);
  // In an overlay: the host has just found a running node with this name, for example by DNS. It
  // is contacted at once, unless it is a member that is believed alive. Call it repeatedly.
  void discovered(const std::string& peer, Now now);
  // Call it repeatedly before a graceful stop, once clients have ceased to write, until it names no
  // peers and awaits no members. With OverlayOptions::leave_after, the first call announces the
  // stop, and the node accepts no more writes from its peers.
  StopProgress hand_over(Now now);
  // It matters now whether the peer is there, or a connection with it was lost. If its link is idle
  // it is asked, and is in doubt until it is heard, or counts as silent after `peer_timeout`.
  void doubt(const std::string& peer, Now now);
  bool is_in_doubt(const std::string& peer) const;
  // Whether either end has marked the link as metered. Known once the link has been idle.
  bool is_metered(const std::string& peer) const;
  // OverlayOptions::endpoint, where it is known later only.
  void set_endpoint(const std::string& endpoint, Now now);
  // Removes a member from members_space, and all members refuse its name until admit_member().
  // `not_found` when it is none. This node itself only leaves, and joins again after a restart.
  Status remove_member(const std::string& member, const std::string& author, Now now);
  // `not_found` unless the name is refused.
  Status admit_member(const std::string& member, const std::string& author, Now now);
  bool is_removed_member(const std::string& name) const;
  // For a store that has data and no members: enters those who are known to share it. Others have
  // `member_away_after` to show before any member forgets what they would need.
  Status recall_members(const std::vector<std::string>& members, Now now);

  // Merges this cluster with that of `peer`, which this node has refused because the two have grown
  // apart under one name.
  Status merge_cluster(const std::string& peer, const std::string& author, Now now);
  // Nothing when the peer is not heard, or may not hear of that space.
  void send_history(HistoryMessage message);
  HistorySources history_sources(const std::string& space) const;
  // The spaces that a connected device may write. Empty for any other peer.
  std::vector<std::string> spaces_written_by(const std::string& device) const;

  // ---- Ownership (docs/internals/ownership.md) ----

  // Obtains the ownership of the space, and keeps it here while the result exists. Call end_turn()
  // after destroying that.
  Result<SpacePin> want_ownership(const std::string& space, Now now);
  void end_turn(const std::string& space, Now now);
  // Succeeds if this node may make exclusive writes. After want_ownership(): nothing until a
  // `progress` notice, and `busy` if the owner is unreachable.
  std::optional<Status> owns(const std::string& space) const;
  Status reclaim_ownership(const std::string& space, Now now);  // unless the owner is running
  void count_nonexclusive(std::size_t writes);
  // About the node that writes to an awake space under this id.
  bool may_reach(const std::string& space, const ReplicaId& writer) const;
  bool may_be_device(const std::string& space, const ReplicaId& writer) const;  // false on one

  // ---- Attachments ----

  std::vector<AttachmentPeer> attachment_peers(const std::string& space) const;
  // Does nothing unless the receiver is one of these peers.
  void send_attachment(AttachmentMessage message, Now now);
  AttachmentQueue attachment_queue(const std::string& peer, Now now);
  // For the status of devices. It holds until the space becomes dormant.
  void note_attachments(const std::string& space, AttachmentProgress progress);
  // On a device: the ids of the space's required attachments that it has. It stores and reports
  // them.
  Status note_required_attachments(const std::string& space, const std::set<std::uint64_t>& ids,
                                   Now now);
  // On a hub: whether each device that may read the space has reported this id.
  std::map<std::string, bool> devices_with_attachment(const std::string& space,
                                                      std::uint64_t id) const;
  // Marks the present state of a space. The mark is stable when every member has had that state for
  // `forget_after`, and no write that is concurrent with it can still arrive.
  void set_stability_mark(const std::string& space, Now now);
  bool is_mark_stable(const std::string& space) const;
  // Starts a stability round unless one is running. Call it again until it returns no awaited
  // members: then all store what was here at the monotonic time `since`, and their writes until
  // then are here. `invalid_argument` if this node is not a member.
  Result<std::vector<std::string>> run_stability_round(const std::string& space,
                                                       std::chrono::microseconds since, Now now);
  // The nodes, apart from those that have `answered`, that may have a copy of the space from before
  // this write. It starts a stability round if only that can tell.
  std::set<std::string> awaited_for(const std::string& space, const Dot& write,
                                    const std::set<std::string>& answered, Now now);

  // ---- Devices ----

  // Replaces CoreOptions::devices and `carried`. A name that has matched a rule stays a device's
  // for the life of the process. `invalid_argument` if the node would become or cease to be a hub,
  // or if a rule would make a member a device.
  Status set_rules(std::vector<DeviceRule> devices, std::vector<SpacePattern> carried, Now now);
  Status check_rules(const std::vector<DeviceRule>& devices) const;
  void set_public_keys(PublicKeys keys, Now now);

  // Each returns `invalid_argument` unless a rule matches the name. An invitation replaces the
  // previous one, and fails if one of the device's own spaces was deleted. Without an alias, it
  // keeps that of the device which it replaces.
  Status invite_device(const std::string& name, const DeviceRecord::Invitation& invitation,
                       const std::string& author, Now now);
  // Uses up the invitation, and replaces the device's key. Repeating it changes nothing. `expired`
  // if the invitation has expired or was used with another key.
  Status enrol_device(const std::string& name, const std::string& key, Now now);
  // On a restored hub: repeats the enrolment that a Grant::proof describes, if that is later than
  // the name's last enrolment and revocation. Returns the device's name.
  Result<std::string> prove_enrolment(std::string_view proof, Now now);
  // All hubs refuse the device's current key, and the token of its invitation.
  Status revoke_device(const std::string& name, const std::string& author, Now now);
  // The same, and devices() omits it until it is invited again.
  Status remove_device(const std::string& name, const std::string& author, Now now);
  // The devices that have connected and may have a copy of the space, including revoked ones.
  std::vector<std::string> devices_with(const std::string& space) const;
  // On a device: it has carried out this erasure request, and all earlier ones of that writer.
  Status note_erased(const std::string& space, const Dot& request, Now now);
  // On a hub: the number of held writes by space. It counts up to 1,000 in each.
  std::map<std::string, std::uint64_t> held_counts() const;
  // On a device: the values of a read-only space that a repair has replaced. No other node has
  // them.
  std::vector<HeldWrite> local_held_writes(const std::string& space) const;
  Status discard_local_held_write(const std::string& space, const std::string& id, Now now);
  const DeviceRecords& device_records() const;
  std::vector<DeviceStatus> devices(Now now) const;
  std::vector<std::string> hubs() const;  // the members that have device rules
  const Grant* grant() const;             // null unless this node is a device
  // On a device: the hubs that it uses. The endpoint is empty if it has only the configured one.
  KnownHubs known_hubs() const;
  bool is_read_only(const std::string& space) const;
  // Changes with the keys, invitations and revocations in device_records(), with the rules, and
  // with grant() and known_hubs().
  std::uint64_t keys_version() const;

  // ---- Restores ----

  // A hub admits devices again. Other nodes, and a hub with `releases_rights`, use their escrow
  // rights without waiting for further answers. `not_found` if there is no restore to confirm.
  Status confirm_restore(Now now, bool releases_rights = false);
  // What the operator should know, although the node is healthy.
  std::vector<std::string> remarks() const;

  // ---- Outputs ----
  Outputs take();
  // The same one by one, for hosts that hand them to several threads. Messages are grouped better
  // when they are taken after several inputs.
  std::vector<Send> take_sends();
  std::shared_ptr<const PersistBatch> take_batch();
  std::vector<Notice> take_notices();
  std::vector<Dial> take_dials();
  std::vector<HistoryMessage> take_history();
  std::vector<AttachmentMessage> take_attachments();
  std::vector<Load> take_loads();
  std::vector<RemovedSpace> take_removed();
  std::vector<SuspendedSpace> take_suspended();
  std::vector<std::string> take_woken();
  // As it is to be kept now; nothing where CoreOptions had none.
  const std::optional<Badge>& badge() const;
  // The record to store, if a new one is due. `is_last`: the process is stopping.
  std::optional<ClockRecord> take_clock_record(bool is_last);
  // When tick() wants to be called next; microseconds::max() when never.
  std::chrono::microseconds next_deadline() const;

  // ---- Questions ----
  SpaceStatus status(const std::string& space, Now now) const;
  // Everybody in members_space, by name.
  std::vector<MemberStatus> members() const;
  // Where a session may be worked on, as far as is known here: the members that can be dialled, or,
  // without an overlay, this node and its peers, all in one region.
  std::vector<AffinityCandidate> affinity_candidates() const;
  // With whom this node talks of its own accord.
  std::vector<std::string> neighbours() const;
  // Peers that are heard and have this space: those first that were heard last, since a peer that
  // is cut off counts as heard until it has been silent for CoreOptions::peer_timeout.
  std::vector<std::string> heard(const std::string& space) const;
  // Of this node and the peers that are heard; and a sentence for each that was wrong and has been
  // right for less than an hour.
  std::vector<ClockFlaw> wrong_clocks(Now now) const;
  std::vector<std::string> repaired_clocks(Now now) const;
  // The latest time that is known to have passed, in ms since 1970. Anything that deletes by age
  // must use it instead of the wall clock.
  std::uint64_t trusted_millis(Now now) const;
  // Why this node does not rely on its own wall clock; unset if it does.
  std::optional<ClockFlaw> doubted_clock(Now now) const;
  // Describes the duplicate node names, refused clusters, limits, missing permissions and absent
  // members that currently affect this node.
  std::vector<std::string> peer_problems(Now now) const;
  // Some of the durable spaces in `range` that all reachable members have lacked for `grace`. It
  // wakes none, and returns none if no member is reachable.
  Result<std::vector<std::string>> unreplicated_spaces(const transport::SpaceRange& range,
                                                       std::chrono::microseconds grace,
                                                       Now now) const;
  // Spaces that lack what did not fit (set_room), and about how many bytes that would take.
  std::map<std::string, std::size_t> room_wanted() const;
  const CoreCounters& counters() const;
  const CoreOptions& options() const;
  // Whether a write is safe here, and at which peers; of a clock, all that it includes.
  bool durable_here(const std::string& space, const Dot& dot) const;
  bool durable_here(const std::string& space, const Clock& writes) const;
  std::vector<std::string> durable_at(const std::string& space, const Dot& dot) const;
  std::vector<std::string> durable_at(const std::string& space, const Clock& writes) const;
  // Frees some of what nobody needs: events that all peers have, idle cells of large spaces. To be
  // called once a second after tick(), and again soon while it frees anything. Gives about how many
  // bytes.
  std::size_t pack_idle();
  // Bytes held in buffers that peers can fill: must stay below the options' bounds.
  std::size_t buffered_bytes() const;
  // Those, the cache, the writes that await a checkpoint, recent events and outgoing transfers. An
  // operation may briefly load up to CellCache::load_bytes_max more.
  std::size_t accounted_bytes() const;
  // Internal consistency, and each document's own; for the simulator. O(state).
  Status check_invariants() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace rejoin::node
