// What an archive keeps in memory of a space, and what its parts share.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "history/archive/archive.h"
#include "history/archive/file/chunk.h"
#include "history/archive/file/states.h"

namespace rejoin::node::history {

// What a writer had seen is written down with one of so many of its spans.
inline constexpr std::size_t spans_a_snapshot = 64;
// Numbers that are kept free where events are missing.
inline constexpr ChunkId chunks_reserved = ChunkId{1} << 32;
inline constexpr int steps_a_window = 8;  // a state is kept in each

// What has left of a writer's chain.
struct Cut {
  Sequence last = 0;
  Digest link;        // after that
  bool anew = false;  // something was missing before it, so that others have other links
  // What had left, too, and the writer had not seen. Only when read; unset if that is everything.
  std::optional<Clock> unseen;
};

// One of a space, and how far it is here.
struct ArchivedWriter {
  std::int64_t id = 0;
  ReplicaId replica;
  Sequence last = 0;  // with the events in memory, and gaps
  Digest link;        // of that event; zeros after a gap
  // As of the last chunk: what the writer had seen, once that is asked for after a start; and how
  // many spans ago it was written down.
  std::optional<Clock> seen = Clock();
  std::size_t spans_since = 0;
  Cut cut;
};

// Not written yet: before one of the newest events. Where it is not `placed`, nobody knows which
// events came before it, so that it cannot be filled.
struct NewGap {
  Gap gap;
  std::size_t before = 0;
  bool placed = true;
};

// Where the events of a gap belong: into chunks from this number on; nothing: as above.
struct PlacedGap {
  Gap gap;
  std::optional<ChunkId> chunk;
};

struct PlacedEvent {
  ChunkId chunk = 0;
  EventPtr event;
};

// The links of a writer's events from `next` on are still those of a chain that begins with
// `first`: a gap before that was filled.
struct Stale {
  Sequence first = 0;
  Sequence next = 0;
};

struct OpenErasure {
  Archive::Erasure erasure;
  std::optional<ChunkId> next;  // the first chunk to look at; nothing: it is finished
  bool is_scanned = false;      // all chunks were looked at, but the file was not scrubbed
};

using Links = std::map<Dot, Digest>;  // by the event's id

struct ArchivedSpace {
  std::int64_t id = 0;
  std::string name;
  bool is_kept = false;  // in memory, until Archive::unload()
  std::map<ReplicaId, ArchivedWriter> writers;
  // Events that are in no chunk yet, and gaps that are not written.
  std::vector<LinkedEvent> newest;
  Links newest_links;
  std::size_t newest_bytes = 0;
  std::vector<NewGap> new_gaps;  // in order
  std::uint64_t gaps_found = 0;  // since it was loaded
  std::uint64_t gaps_asked = 0;  // of these, so many were requested from every reachable peer
  std::set<ChunkId> lost_holes;  // Archive::give_up()

  HistoryPolicy policy = true;
  std::vector<State> states;      // oldest first
  bool begins_later = false;      // what was before the first of these states has left
  bool is_followed = false;       // the storage's last checkpoint is the last of these states
  bool last_is_confirmed = true;  // and the storage is known to have it
  bool has_gap_since_state = false;
  std::uint64_t written = 0;  // bytes of events, ever; not those in memory
  HybridTime window_begins;   // as of the last move_window()
  // All that there ever were, by id, and by what they are about.
  std::map<std::string, OpenErasure> erasures;
  std::multimap<HiddenPlace, const Archive::Erasure*> erased_places;
  std::set<std::size_t> erased_depths;  // of these places

  // For the state with which the history is to begin: what each writer had not seen of it.
  std::int64_t cutting_at = 0;
  std::map<ReplicaId, std::optional<Clock>> unseen;
  std::optional<std::string> swept_to;  // cells behind this key may be needed by no state

  ArchivedWriter& writer_of(const ReplicaId& replica);
  // Archive::add(), and skip() of one writer.
  void add(const EventPtr& event);
  void skip(const Dot& last, bool placed);
  void add(OpenErasure open);
  bool has_open_erasure() const;
  bool has_trimmed_any(const std::vector<Gap>& writes) const;  // they have left the window
  ChunkId first_chunk() const;
  // The latest state that the window can be trimmed to, or null if there is nothing to trim. The
  // events before it are too old, or exceed the size limit while those after it fill 7/8 of it.
  const State* next_base() const;
};

// Where a chunk holds events of a writer.
struct Span {
  Sequence first = 0;
  Sequence last = 0;
  ChunkId chunk = 0;
  HybridTime time;  // of the last
  Digest link;
  std::optional<Clock> seen;
};

// Those of a space that a transaction changes, until it is committed.
class ChangedWriters {
 public:
  explicit ChangedWriters(ArchivedSpace& space) : space_(space) {}
  ArchivedWriter& get(const ReplicaId& replica) {
    const auto found = changed_.find(replica);
    if (found != changed_.end()) return found->second;
    return changed_.emplace(replica, space_.writers.at(replica)).first->second;
  }
  void adopt() {
    for (auto& [replica, writer] : changed_) space_.writers[replica] = std::move(writer);
  }

 private:
  ArchivedSpace& space_;
  std::map<ReplicaId, ArchivedWriter> changed_;
};

struct ArchiveFile;

Status restore_last_chunk(ArchiveFile& file);
// Null if the file has no such space. Without erasures, which only writers need.
Result<std::unique_ptr<ArchivedSpace>> read_space(ArchiveFile& file, const std::string& name);
Status read_erasures(ArchiveFile& file, ArchivedSpace& space);
Result<std::vector<std::string>> spaces_with_open_erasures(ArchiveFile& file);
// Events in memory become chunks: whole ones, or all. Nothing changes in memory unless all of it is
// written.
Status write_chunks(ArchiveFile& file, ArchivedSpace& space, bool all);
// The state that a checkpoint of the storage brings.
Status put_state(ArchiveFile& file, ArchivedSpace& space, const CheckpointRecord& checkpoint);
// The event, without what erasures destroyed of it.
Result<EventPtr> without_erased(const ArchivedSpace& space, const EventPtr& event,
                                bool was_missing);

}  // namespace rejoin::node::history
