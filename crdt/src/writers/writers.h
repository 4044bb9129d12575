// Who wrote what is here: the replicas, by id and by number, and how much of each was seen.
// Replicas whose writers are gone are retired: the clock leaves them out
// (docs/internals/protocol.md, "Retired replica ids").
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/id.h"
#include "rejoin/crdt/types/cell.h"
#include "writers/element_id.h"

namespace rejoin {

// What one replica wrote here: for every dot, the cell that it touched, in sequence order. An item
// whose cell no longer holds the dot is stale, and swept out when half are. It may even be gone,
// and another cell live in its place.
struct IndexItem {
  Sequence sequence;
  NodeRef node;
};

struct KnownWriter {
  ReplicaId id;
  StateHash id_hash;
  Sequence clock = 0;
  std::vector<IndexItem> index;
  std::size_t stale = 0;
  Sequence depended_on = 0;  // up to which of its writes an event of another one, here, depends
  bool changed_since_commit = true;  // our next event must name it among its dependencies
  bool retired = false;              // the clock leaves it out
  std::uint32_t compacted_at = 0;    // a NodePool::Moment

  bool wants_compaction() const { return stale * 2 > index.size() + 64; }
};

class Writers {
 public:
  static constexpr ReplicaIndex none = 0xFFFFFFFF;

  explicit Writers(ReplicaId self) { own_ = intern(self); }

  KnownWriter& operator[](ReplicaIndex index) { return list_[index]; }
  const KnownWriter& operator[](ReplicaIndex index) const { return list_[index]; }
  std::size_t size() const { return list_.size(); }
  const KnownWriter* data() const { return list_.data(); }
  const KnownWriter* begin() const { return data(); }
  const KnownWriter* end() const { return data() + size(); }

  std::size_t memory_bytes() const;

  // -- names --
  ReplicaIndex intern(const ReplicaId& id);
  ReplicaIndex find(const ReplicaId& id) const;  // none when unknown
  const ReplicaId& id(ReplicaIndex index) const { return list_[index].id; }
  bool less(ReplicaIndex a, ReplicaIndex b) const { return list_[a].id < list_[b].id; }
  Dot to_dot(LocalDot dot) const { return Dot{id(dot.replica), dot.sequence}; }
  // Names nobody's element where the replica is unknown.
  ElementId to_element(const Dot& dot) const { return {find(dot.replica), dot.sequence}; }

  // -- this replica --
  ReplicaIndex own() const { return own_; }
  const ReplicaId& self() const { return id(own_); }
  void become(ReplicaId self);
  void become_successor(ReplicaId successor);  // keeps the inheritance
  void inherit();
  void take_identity(const Writers& predecessor);  // its id and its inheritance
  bool has_inherited() const { return has_inherited_; }
  const Clock& inheritance() const { return ended_; }
  void restore_inheritance(Clock ended) {
    has_inherited_ = true;
    ended_ = std::move(ended);
  }
  bool owns(const ReplicaId& id) const;

  // -- what was seen --
  const Clock& clock() const { return clock_; }
  // How much of a replica's writes is here, whether it is retired or not.
  Sequence seen(const ReplicaId& id) const {
    const Sequence listed = clock_.get(id);
    return listed != 0 ? listed : retired_.get(id);
  }
  bool includes(const Clock& clock) const;
  void advance(ReplicaIndex replica, Sequence sequence);
  // What this replica has written in a transaction is now written.
  void commit_own();
  // A clock by number; 0 for those that it does not name.
  std::vector<Sequence> dense(const Clock& clock) const;
  // The same of a clock that leaves out what is retired here: it has all of that.
  std::vector<Sequence> dense_with_retired(const Clock& clock) const;

  // -- dependencies --
  void note_changed(ReplicaIndex replica);
  // Those of which something came since the last time.
  std::vector<ReplicaIndex> take_changed();
  bool is_depended_on(const ReplicaId& id) const;

  // -- retired ones --
  const Clock& retired() const { return retired_; }
  StateHash retired_hash() const { return retired_hash_; }
  bool retire(const ReplicaId& id);
  void restore(const ReplicaId& id);
  // Takes over what a whole state's clock leaves out. Whether that changed anything.
  bool adopt_retired(const Clock& retired);
  // Whether it is time to look for retired ones whose numbers can be given to others, and that.
  bool has_many_retired() const;
  void free_all_but(std::vector<bool>& used);
  // The ids that somebody's clock leaves out, by the hash of them; nothing when it cannot be told.
  std::optional<Clock> retired_there(const Clock& clock, const StateHash& retired) const;
  std::optional<Document::Seen> seen_there(const Clock& clock, const StateHash& retired) const;

  // -- on disk --
  void encode(Writer& out) const;
  // Into one that has seen nothing; false when it does not parse.
  bool decode(Reader& in, bool with_retired);

  // What was forgotten here. None names a retired replica.
  struct Floors {
    // What prune() has let go lies within it. Who has not seen all of it can no longer be told of
    // those removals one by one, and is given the whole state (DeltaWriter::since).
    Clock any;
    // The part of it that removals of elements, and what orders elements, were forgotten within.
    Clock elements;
    // For each replica, up to which of its writes prune() has let go entries of removed remove-wins
    // elements. Others may hold them still: a write to an element of which nothing is here replaces
    // all of these as well. Travels with deltas, for whoever takes over the state without them.
    Clock forgotten;
  };
  Floors floors;
  // Remembers that something was forgotten that a delta for less than this clock would lack.
  void raise_floor(Clock forgotten);
  void raise_element_floor(Clock forgotten);

 private:
  static void set_id(KnownWriter& writer, const ReplicaId& id);
  // Of one that is retired: the clock names it again.
  void list_again(ReplicaIndex replica);

  std::vector<KnownWriter> list_;
  std::unordered_map<ReplicaId, ReplicaIndex> by_id_;  // looked up, never iterated
  ReplicaIndex own_ = 0;
  bool has_inherited_ = false;
  Clock ended_;  // what was written under former ids that were inherited
  Clock clock_;
  // What else is here: of replicas that clock_ leaves out, all that they wrote. In no clock of this
  // document is there anything of these but in those of removals.
  Clock retired_;
  StateHash retired_hash_;
  std::vector<ReplicaIndex> free_;
  std::size_t retired_max_ = 0;  // look for numbers to free when there are more
  std::vector<ReplicaIndex> changed_since_commit_;
};

}  // namespace rejoin
