// The state of one space on this node. It refers to no other replica and to no part of the node.
// The functions in this folder are its state machine: each takes a Step (step.h).
//
// The durability barrier: nothing may leave that reveals an own write which a crash could undo.
// After a restart the same dot would name another write, and a peer that saw the first would never
// accept the second. Own events are therefore held until they are durable, and each message about
// the state carries `log.barrier`, and leaves when that is durable. Others' writes may be relayed
// at once, because they are durable at their writer. CoreOptions::sends_before_durable exempts own
// events too (commits.cpp).
#pragma once

#include <array>
#include <boost/container/flat_map.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "host/copy_merge.h"
#include "host/copy_verifier.h"
#include "host/repair.h"
#include "peers/peer.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/expiry.h"
#include "replica/owner_record.h"
#include "replica/progress.h"
#include "replica/recent_events.h"
#include "replica/stable_clock.h"
#include "replica/tally.h"
#include "replica/waiting_events.h"
#include "store/patch.h"

namespace rejoin::node {

class Replica {
 public:
  enum class Kind : std::uint8_t { user, members, devices, local };

  Replica(std::string name_in, SpaceId id_in, bool durable_in, Document document_in,
          std::size_t recent_bytes_max);

  const std::string name;
  const SpaceId id;
  const Kind kind;
  const bool durable;
  HistoryPolicy history = HistoryPolicy::none();
  bool is_leaving = false;  // the local copy is being dropped, and takes no local writes
  RecentEvents recent;
  WaitingEvents waiting;
  Micros deadline = never;  // for machine::tick()

  // ---- The document, which may be lent to the application's threads (catalog/leases.h) ----
  // These take it back, and wait for a thread that is using it.
  Document& document() {
    take(Urgency::now);
    return document_;
  }
  const Document& document() const {
    take(Urgency::now);
    return document_;
  }
  void wait_for_users() const { take(Urgency::now); }
  // These return false instead of waiting. After the second, Core::collect() follows.
  bool try_take() const { return take(Urgency::if_free); }
  bool take_or_defer() const { return take(Urgency::soon); }
  // These leave it lent, and describe it as it was then.
  struct State {
    Clock clock;
    StateHash hash;
    ReplicaId writer;
    std::size_t cells = 0;
    std::size_t touches = 0;
  };
  void describe(State& state) const;
  const Clock& clock() const { return lent.is_out ? lent.state.clock : document_.clock(); }
  StateHash hash() const { return lent.is_out ? lent.state.hash : document_.hash(); }

  enum class Urgency : std::uint8_t { if_free, soon, now };
  struct Lent {
    bool is_out = false;
    State state;
    std::function<bool(Urgency)> take;
  } lent;

  // ---- Peers ----
  std::vector<Slot> devices;  // the untrusted peers that are connected and may read the space
  Progress& progress(const Peer& peer);
  Progress* find(const Peer& peer) const;  // null where progress() would create one
  void forget(const Peer& peer) { progress_.erase(peer.slot); }
  bool is_absent_at(const Peer& peer) const;
  // Whether the peer may read the space, and has not said that it lacks it.
  bool is_shared_with(const Peer& peer) const {
    return peer.policy.may_read(name) && !is_absent_at(peer);
  }
  bool reaches(const Peer& peer) const { return peer.alive && is_shared_with(peer); }
  KeptClock shared_clock;  // the clock at the last agreement; the peers' clocks share its memory

  // ---- Clocks ----
  // What a crash would leave. For an ephemeral space, everything.
  const Clock& durable_clock() const { return durable ? log.durable : clock(); }
  Clock sendable_clock() const;  // without the own writes that are not durable
  bool is_durable(const Dot& write, Position durable_position) const;
  Clock without_retired(Clock clock) const;
  // Whether it has everything in a clock that omits the ids with the hash `retired`.
  bool includes(const Clock& clock, const StateHash& retired) const;
  // The hash of its applied and durable clocks. Equal digests prove that everything is durable at
  // the peer, so a lost acknowledgement costs nothing.
  const StateHash& digest();  // it leaves the document lent
  std::optional<StateHash> cached_digest;

  // Returns a broken invariant, or null.
  const char* check(Position node_barrier, Position durable_position) const;

  // ---- Step::ReadAhead ----
  std::size_t pending_reads = 0;

  // ---- persistence.h ----
  struct Log {
    Clock durable;
    std::optional<Clock> in_flight;  // becomes `durable` with the batch that is being written
    Position barrier = 0;            // of the last own write
    Position retired_barrier = 0;    // all writes of retired ids are durable with it
    std::vector<std::pair<Position, EventPtr>> held;  // own events
    std::size_t bytes = 0;                            // since the last checkpoint
    bool needs_checkpoint = false;
    bool needs_it_next = false;    // it cannot be left to a later batch
    bool needs_all_cells = false;  // in that checkpoint
    bool was_replaced = false;     // by a copy, since the last checkpoint
  } log;

  // ---- writer.h ----
  struct Writer {
    bool has_loaded_id = false;
    bool awaits_rights = false;  // earlier ids may hold escrow rights that were not inherited
    bool in_doubt = false;       // and a confirmation that is needed for them is missing
    std::set<std::string> confirmed_by;
  } writer;

  // ---- ownership.h ----
  struct Ownership {
    OwnerRecord record;
    bool is_unread = false;                // a load has failed, so `record` may be outdated
    std::optional<std::uint64_t> held_in;  // ownership::version() when this process became owner
    std::weak_ptr<const void> demand;      // the writes that wait share it
    std::string refusal;                   // why they need not wait
    Micros waits_since = never;
    Micros wanted_at{0};
    Micros confirm_at{0};  // when a claim asks for reports again
    Micros review_at = never;
  } ownership;

  // ---- push.h ----
  struct Push {
    std::vector<EventPtr> own;  // durable, and not yet pushed
    std::map<Slot, std::vector<EventPtr>> relays;
    Clock withheld;  // these writes are never sent as events
  } push;

  // ---- reports.h ----
  struct CatchUp {
    Slot source = 0;  // the peer that was asked for the missing writes
    Micros asked_until{0};
    Micros expire_waiting_at = never;
  } catch_up;

  // ---- copies.h, adoption.h, patching.h ----
  struct IncomingCopy {
    std::string peer;
    std::string position = {};      // of the next page
    std::string header = {};        // from the last page
    std::uint64_t incarnation = 0;  // of the process that sent the header
    Micros progress_at{0};
    Micros request_at{0};
    bool is_at_start = false;                     // no page has arrived
    bool was_updated = false;                     // after its last page, for a rebase
    std::uint64_t bytes = 0;                      // that are staged
    std::shared_ptr<CopyVerifier> verifier = {};  // while it reads the staged cells
    int failed_reads = 0;                         // of the verifier or the merge, in a row
    double share = 0;                        // of the sender's cells that the pages have passed
    std::optional<double> first_share = {};  // at `since`; unset until a resumed copy has a page
    Micros since{0};
  };
  // While there is one, the replica takes no writes of others and collects no garbage.
  struct Merge {
    enum class Phase : std::uint8_t { opening, joining, confirming, confirmed };
    Phase phase = Phase::opening;
    std::unique_ptr<CopyMerge> join;
    bool is_rebase = false;
  };
  struct Patch {
    std::shared_ptr<PatchedCells> cells;
    std::string header = {};  // of the checkpoint that it forks
    bool is_committed = false;
    std::uint64_t bytes = 0;
    std::set<std::string, std::less<>> queued = {};  // the keys of the last part that was written
    std::string position = {};                       // of the next part to fold in
  };
  // A copy has stopped, to leave the rest of the disk to local writes.
  struct DiskShortage {
    std::string peer;
    std::uint64_t wanted = 0;   // spare bytes, before it continues
    std::uint64_t missing = 0;  // at the last look
    std::uint64_t staged = 0;   // of the pages that are kept meanwhile
  };
  struct Copy {
    std::optional<IncomingCopy> incoming;
    std::unique_ptr<Merge> merge;  // of `incoming`, when all of its pages are staged
    Position staged_at = 0;        // the staged cells can be read when this is durable
    bool may_be_staged = true;
    Micros retry_at{0};  // after a failure
    std::string repair_from;
    std::optional<Patch> patch;  // of `merge`, and afterwards until it is folded in
    std::optional<DiskShortage> shortage;
    Position measured_at = 0;  // the batch after which the free disk space was last measured

    bool is_folding() const { return patch && patch->is_committed; }
  } copy;

  // ---- repair.h ----
  struct Repair {
    std::string peer;  // whose state replaces this one
    HeldWrite::Reason reason = HeldWrite::Reason::diverged;
    Clock surplus = {};  // for lost_by_hubs: the clock that the hubs lacked a part of
    int requests = 0;
    Micros request_at{0};
    std::shared_ptr<StoredComparison> comparison = {};  // with the staged copy
  };
  std::optional<Repair> repair;
  Micros repair_allowed_at{0};
  Micros repair_backoff{0};
  // Whether it must take no writes of others.
  bool is_frozen() const {
    return copy.merge || (repair && repair->reason == HeldWrite::Reason::lost_by_hubs);
  }

  // ---- rounds.h ----
  struct Round {
    std::uint64_t number = 0;
    Tally tally;
    std::uint64_t version = 0;    // grows with each change of these
    StableClock::Kept entered{};  // what was durable here when this node entered the round
    Micros phase_began{0};
    Micros stalls_at = never;  // unless the tally changes
    bool was_absent = false;   // at some peer, ever
    Micros due = never;
    Micros wanted_at = never;
    Micros allowed_at{0};             // for the next round
    Micros unanswered_since = never;  // the start of the first round after the last complete one
    // The result of the last complete round, and the sorted prefixes of its members' ids.
    std::optional<StableClock::Kept> result;
    bool is_result_new = false;
    std::vector<std::array<std::uint8_t, 4>> writers;
    std::uint64_t result_roster = 0;   // the hash of its members
    std::vector<std::string> excused;  // those that lacked the space, sorted
  } round;

  // ---- collection.h ----
  struct Garbage {
    Micros review_at = never;
    Micros ripe_at = never;  // when a candidate for the stable clock has waited long enough
    Micros away_at = never;  // when an unreachable member may count as away
    Micros reviewed_at{-1};
    Micros ask_at = never;  // for another node's stable clock
    StableClock stable;
    Clock seen_by_all;      // as of the last collection
    Clock seen_by_present;  // the same without the members that are away
    StateHash retired;      // the ids that these omit
    Clock mark;             // Core::set_stability_mark()
    bool is_new = false;    // there may be garbage within the stable clock
    bool has_unused_ids = false;
    // It is about to become dormant. As in an evicted cell, only removals then count as garbage.
    bool is_unloading = false;
    Micros retire_at = never;
    Micros retired_at{-1};
  } garbage;

  // ---- expiry.h ----
  struct Expiry {
    bool is_active = false;    // the space has expiries, or expired entries to remove
    bool is_sweeping = false;  // the last pass had more to examine
    std::optional<WallTime> next;
    Micros collect_from{0};
    Micros rest_until{0};  // unless the space changes, or another entry expires
    Micros collect_at = never;
  } expiry;

  // ---- staleness.h: of a leaf; times are those of a hub's wall clock, in ms ----
  struct Staleness {
    std::int64_t synced_at = 0;   // when it last agreed with a hub; 0: never
    std::int64_t stored = 0;      // in local_space; negative while provisional
    bool is_provisional = false;  // it met a hub at that time, but has not had the hub's state
    bool awaits_state = false;    // of the sibling whose time it adopted
  } staleness;

  // ---- For the status of devices ----
  Micros count_held_at = never;    // held_count.h
  Micros review_debts_at = never;  // debts.h
  Micros hold_orphans_at = never;  // merge_notes.h
  AttachmentProgress attachments;

  // ---- What devices have added, for `space_bytes_max` ----
  struct Size {
    std::uint64_t measured = 0;
    std::uint64_t admitted = 0;  // since then
    Micros measure_at{0};        // again, if nothing was admitted
  } size;

 private:
  bool take(Urgency urgency) const { return !lent.is_out || lent.take(urgency); }

  Document document_;
  boost::container::flat_map<Slot, std::unique_ptr<Progress>> progress_;
};

// The hash of two hashes and a name, for digests and summaries.
StateHash combine_hashes(const StateHash& a, const StateHash& b, std::string_view name = {});

}  // namespace rejoin::node
