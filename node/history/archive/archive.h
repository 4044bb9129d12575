// What has happened in the spaces that keep their history: every event, in the order in which it
// was applied here. One SQLite file a node beside its store, <directory>/history.db.
//
// Events are kept in chunks of some 16, compressed together: reading one decompresses a few
// kilobytes. Beside them, for each chunk: the places that it touches, by hash, and for each writer
// up to where it leads and the link of the writer's hash chain there (chain.h).
// docs/internals/formats.md has the tables, docs/concepts/history.md what is made of them.
//
// Two designs were weighed. A row an event needs no decompression, but its bytes and those of the
// B-tree around it are 1.3 times those of the events; a block of hundreds in columns
// is 4 times smaller than those, and a place that was touched in 20 blocks costs 20
// of them to look at, some 20 ms. Chunks of 16 take half of the bytes of the events, and 20 of them
// half a millisecond.
//
// What a space has in memory is in archived_space.h, the tables are behind file/archive_file.h; the
// other files are what the archive does with both.
//
// What is here is written before the store lets its log go, never the other way round: what a crash
// takes from here is in the log still.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/crdt/chain.h"
#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/event.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/redact.h"
#include "rejoin/crdt/result.h"
#include "rejoin/node/history.h"
#include "storage/history_files.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/file_hold.h"

namespace rejoin::node::history {

struct ArchiveOptions {
  std::string directory;
  bool read_only = false;
  std::string vfs = {};
  // Its files may be of different times: copied one after the other while a node wrote to them.
  bool in_doubt = false;
  std::size_t cache_bytes = 32u << 20;
  // store() waits for so many bytes of events: each time it changes a page for every place.
  std::size_t stored_bytes_min = 0;
};

using ChunkId = std::int64_t;

using Gap = MissingWrites;

struct ArchiveFile;
struct ArchivedSpace;

// Thread-safe; every call takes a lock for as long as a chunk or an index needs to be read, so that
// a long look back keeps nobody from writing.
class Archive {
 public:
  // `not_found` where there is none (read_only), `corrupt`, `unsupported_version`.
  static Result<std::unique_ptr<Archive>> open(ArchiveOptions options);
  ~Archive();
  Archive(const Archive&) = delete;
  Archive& operator=(const Archive&) = delete;

  // ---- Spaces in memory ----
  // Keeps a space in memory until unload(), as begin(), add() and skip() do. False if it has no
  // history here. Other functions read a space when they need it, and those that cannot return an
  // error treat one that is unreadable as absent.
  Result<bool> load(const std::string& space);
  // Discards what is not stored, as a crash would. begin() must precede the next write.
  void unload(const std::string& space);
  std::size_t loaded_count() const;

  // ---- Writing ----
  // Before anything else of a space: what is here beyond `clock` was never acknowledged, and goes.
  // That the space keeps a history is durable then, or after sync() if `clock` is empty. `header`:
  // the hash of that of the storage's last checkpoint (StoredSpace::header), where it is known.
  Status begin(const std::string& space, const Clock& clock,
               const std::optional<StateHash>& header = std::nullopt);
  // An event that was applied; nothing when it is here already. What lies between it and the last
  // one of its writer is a gap. It is in memory until store().
  void add(const std::string& space, const EventPtr& event);
  // The state of the space came to include `clock` otherwise: after what was added before, unless
  // it is not known (`placed`) whether some of that came later.
  void skip(const std::string& space, const Clock& clock, bool placed = true);
  // Writes what makes up whole chunks.
  Status store();
  // Writes the gaps of a space, so that holes() returns them.
  Status store_gaps(const std::string& space);
  // Writes everything of a space; with the checkpoint that lets the storage forget it.
  Status store_all(const std::string& space, const CheckpointRecord* checkpoint = nullptr);
  // Makes durable what begin(), set_policy(), store_all() and clear() have written, if anything.
  Status sync();
  // The storage has taken what this was told before.
  void confirm();
  // Deletes all events and states of a space. Its policy stays.
  Status clear(const std::string& space);

  // ---- Reading ----
  // The first `count` names that are greater than `after`, in byte order.
  Result<std::vector<std::string>> space_names(const std::string& after, std::size_t count) const;
  bool has_space(const std::string& space) const;
  HistoryPolicy policy(const std::string& space) const;  // where there is no space: none
  // Where the history begins; nothing: with the space.
  std::optional<HistoryStart> start(const std::string& space) const;
  Clock clock(const std::string& space) const;  // up to where events, or gaps, are here
  Result<std::vector<Gap>> gaps(const std::string& space) const;

  // Chunks in which something was written at, below or above places, in order, and after them the
  // events that are in no chunk yet. Hashes may name a chunk in vain. Those before `from` are left
  // out.
  struct Places {
    std::vector<ChunkId> chunks;
    std::vector<EventPtr> newest;
    bool are_all = false;  // else there are more chunks, and the newest events come with the last
  };
  Result<Places> touching(const std::string& space, std::span<const Path> places,
                          ChunkId from = 0) const;
  // The same: chunks from that on which holds the first event beyond `clock`, and from `least` on;
  // the first `chunks_max` of them, or all (-1).
  Result<Places> beyond(const std::string& space, const Clock& clock, ChunkId least = 0,
                        std::int64_t chunks_max = -1) const;
  // One of these. `expired` when it has left the window meanwhile.
  Result<std::vector<EventPtr>> chunk(const std::string& space, ChunkId id) const;

  // Until something is beyond `clock`, or for so long.
  void wait_beyond(const std::string& space, const Clock& clock,
                   std::chrono::milliseconds timeout) const;
  // For the backfill: how many gaps were found so far, and that it has asked every peer for them.
  std::uint64_t gaps_found(const std::string& space) const;
  void note_gaps_asked(const std::string& space, std::uint64_t found);
  bool is_backfilling(const std::string& space) const;
  // Until the backfill has asked for all gaps, or for so long. Each wait returns false if it was
  // ended by end_waits().
  bool wait_for_backfill(const std::string& space, std::chrono::milliseconds timeout) const;
  // Until some hole is filled or given up, or for so long.
  bool wait_for_fill(std::chrono::milliseconds timeout) const;
  void end_waits();  // those, and all that come later

  // What can be looked back from: a document that reads at, above and below places as the space
  // did when all of `clock` had happened. What came later is in chunks from `chunk` on. That of the
  // last state kept that lies within `version`; an empty one where there is none.
  struct Ground {
    Document document{ReplicaId{}};
    Clock clock;
    ChunkId chunk = 0;
  };
  Result<Ground> ground(const std::string& space, std::span<const Path> places,
                        const Clock& version) const;

  // The event that took this dot; null when it is not here.
  Result<EventPtr> event(const std::string& space, const Dot& dot) const;
  // Up to where a writer's events are not later than `time`.
  Result<Sequence> last_until(const std::string& space, const ReplicaId& writer,
                              HybridTime time) const;
  // What a writer had seen when it had made its event `last`, itself included; `last` must end one.
  // Of what has left the history (start()) it may have seen more.
  Result<Clock> seen(const std::string& space, const ReplicaId& writer, Sequence last) const;

  // The last link of each writer's chain, that of the events in memory too; of those of whom no
  // event is missing, since others have the same then.
  Result<Heads> heads(const std::string& space) const;

  // ---- Filling gaps ----
  // Events that are missing at one place in the order: what is added there depends on nothing that
  // comes later.
  struct Hole {
    ChunkId chunk = 0;
    std::vector<Gap> gaps;  // of different writers
  };
  // In their order. Without gaps of which nobody knows where they are, those in memory, and, where
  // a window is kept, those that precede all other history.
  Result<std::vector<Hole>> holes(const std::string& space) const;
  // Records that no peer can fill a hole. That holds until it is partly filled, or the space is
  // unloaded.
  void give_up(const std::string& space, ChunkId hole);
  struct KnownGap {
    Gap gap;
    bool is_awaited = false;  // its events may still arrive
  };
  Result<std::vector<KnownGap>> known_gaps(const std::string& space) const;
  // All writes whose events are not here, including those that have left the window. The events of
  // all other durable writes are durable when it returns.
  Result<std::vector<Gap>> sync_and_list_missing(const std::string& space);
  // For somebody else: the first of the missing events, in the order in which they were applied
  // here, some `bytes_max` of them; none where one of them is missing here that may come before.
  // Reads a bounded number of chunks.
  Result<std::vector<EventPtr>> give(const std::string& space, const std::vector<Gap>& missing,
                                     std::size_t bytes_max) const;
  // For a request that give() has no events for: the missing writes that lie in the first hole
  // here. None of them depends on the other missing writes.
  Result<std::vector<Gap>> first_lacking(const std::string& space,
                                         const std::vector<Gap>& missing) const;
  // Makes the rest of a hole a later hole, which can be filled although `front` stays missing.
  // Returns false, and changes nothing, unless `front` is a proper beginning of the hole.
  Result<bool> split(const std::string& space, ChunkId hole, const std::vector<Gap>& front);
  // Events of a hole in causal order, the first that are missing of each writer. `malformed` for
  // another, or one that depends on something that is still missing: then nothing changes. No link
  // may be stale.
  Status fill(const std::string& space, ChunkId hole, const std::vector<EventPtr>& events);
  // The events that fill() can take now, in a causal order. `offered` is keyed by the first dot.
  Result<std::vector<EventPtr>> fitting(const std::string& space, ChunkId hole,
                                        const std::map<Dot, EventPtr>& offered) const;
  // Computes some of the links anew that come behind what was filled. False when none is stale.
  Result<bool> renew_links(const std::string& space);
  // Records that no peer could fill the holes at the wall time `now`. Returns for how long that has
  // been so, across restarts. The time begins again when the number of missing writes changes.
  Result<std::chrono::milliseconds> note_unfilled(const std::string& space, HybridTime now);
  // Whether it has a window, a gap or a stale link.
  Result<bool> needs_upkeep(const std::string& space) const;

  // ---- A window ----
  // How much of a space is kept from now on. Nothing of what is here goes at once.
  Status set_policy(const std::string& space, const HistoryPolicy& policy);
  // Lets go some of what is older than the window. False when nothing of that is left.
  Result<bool> move_window(const std::string& space, HybridTime now);
  // What the window of a loaded space still needs if nothing more is written.
  struct WindowDue {
    std::optional<HybridTime> move;  // when it has to move next; zero: already
    bool needs_whole_checkpoint = false;
  };
  WindowDue window_due(const std::string& space) const;
  // A window moves from one checkpoint of the storage to another. Whether it needs one now.
  enum class Checkpoint : std::uint8_t { none, of_changes, whole };
  Checkpoint wanted_checkpoint(const std::string& space, HybridTime now) const;

  // ---- Destroying content ----
  // What events within a version wrote at a place, and below it.
  struct Erasure {
    std::string id;  // the same at every member
    HiddenPlace place;
    Clock version;
    // Missing events of writers that the version does not name are part of it when they are not
    // later: those of retired ids.
    HybridTime time;
  };
  bool knows_erasure(const std::string& space, const std::string& id) const;
  // From now on none of it is taken in, durably. Where that was said before: nothing.
  Status begin_erasure(const std::string& space, const Erasure& erasure);
  // Destroys some of what is here, but for the events in memory: before it, the storage makes a
  // checkpoint. False when nothing of that is left in any space.
  Result<bool> erase_some();
  // Afterwards: leaves nothing of it in the file. Nothing when there was no erasure since the last
  // time. O(file).
  Status finish_erasures();

  // ---- Copying ----
  // As SqliteStorage's.
  Result<StoreFile> hold_file();
  bool is_file_held() const;
  void release_file();

  // ---- Verifying ----
  struct Verified {
    std::uint64_t events = 0;
    std::uint64_t redacted = 0;  // of which something was destroyed
    std::uint64_t chunks = 0;
    std::vector<ReplicaId> heads_left;  // of those that were expected: older than the window
    // The first thing that is not as it should be, by the event that it concerns; empty: nothing.
    std::string broken;
  };
  // Reads all of a space: every chain is whole, every event is what its link was made of, leads to
  // the links in `expected`, and every place finds its events. `corrupt` when the file cannot be
  // read that far.
  Result<Verified> verify(const std::string& space, const Heads& expected = {}) const;

 private:
  // `is_done` is called with the lock held.
  bool wait_until(std::chrono::milliseconds timeout, const std::function<bool()>& is_done) const;
  explicit Archive(ArchiveOptions options);
  // Null if it has no history here. The pointer is valid until the next call of one of these.
  Result<ArchivedSpace*> find(const std::string& space) const;
  ArchivedSpace* find_readable(const std::string& space) const;
  Result<ArchivedSpace*> find_and_keep(const std::string& space);
  ArchivedSpace* find_kept(const std::string& space) const;  // never reads
  void evict(const std::string& space) const;
  Status sync_locked();

  const ArchiveOptions options_;
  mutable std::mutex mutex_;
  mutable std::condition_variable grown_;
  std::uint64_t fills_ = 0;
  bool waits_ended_ = false;
  sqlite::FileHold hold_;
  std::unique_ptr<ArchiveFile> file_;
  bool needs_sync_ = false;
  mutable std::map<std::string, std::unique_ptr<ArchivedSpace>, std::less<>> spaces_;
  mutable std::deque<std::string> last_read_;  // these stay in memory without being kept
};

}  // namespace rejoin::node::history
