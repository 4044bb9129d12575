// The replica id under which this node writes in each space, and when it may use the escrow rights
// of its earlier ids.
//
// A process never writes under an id that it loaded from disk. The disk may be a clone or a
// restored snapshot, and no peer can tell whether another copy of it is writing under that id right
// now.
#pragma once

#include <set>
#include <string>

#include "tables.h"

namespace rejoin::node {

class OwnIds : Part {
 public:
  struct Uses {
    Changes& changes;
    Log& log;
    Retirement& retirement;
    Spaces& spaces;
    Succession& succession;
    Visibility& visibility;
  };
  OwnIds(Context& context, const Uses& uses) : Part(context), uses_(uses) {}

  ReplicaId draw();
  // Writes under a new id from now on; `reason` is for people.
  enum class Heir {
    yes,  // what belonged to the old id is for the new one, once nobody can hold more of it
    no,   // somebody else may go on under the old one
  };
  void replace(SpaceReplica& space, const std::string& reason, Heir heir);
  // Leaves the rights of all durable spaces to another process that has a copy of the store.
  void start_new_lineage(const std::string& reason);
  void was_loaded(SpaceReplica& space);
  // Before a write: it may need another id.
  void make_ready(SpaceReplica& space);

  // A peer shows, or says, that it holds our writes up to there. False: it cannot, and is not
  // believed. `is_shown`: the write itself came, and not just somebody's word for it.
  bool allows(SpaceReplica& space, const Peer& peer, Sequence claimed, bool is_shown = false);
  // The peer writes under this node's id. False: it said so just before, and is not believed.
  bool give_up(SpaceReplica& space, const Peer& peer);

  // The peer holds no more than is here of what this node wrote before it was started.
  // `durable` is what it has on disk.
  void confirm(SpaceReplica& space, const Peer& peer, const Clock& durable);
  // The peer has writes of this node's lineage that are missing here, and that may spend rights.
  void withdraw_confirmation(const SpaceReplica& space, const Peer& peer);
  // Inherits the rights of earlier ids if it is safe by now.
  void review(SpaceReplica& space);
  void review_soon() { review_at_ = now(); }  // all spaces
  void changed(const SpaceReplica& space);
  void tick();
  Micros deadline() const { return review_at_; }

  bool is_in_doubt(const SpaceReplica& space) const { return spaces_[space].in_doubt; }
  bool are_all_certain() const;
  // Whether the next write keeps the id, or inherits what belongs to it.
  bool keeps(const SpaceReplica& space) const;

 private:
  const Uses uses_;

  struct State {
    bool has_loaded_id = false;
    bool awaits_rights = false;  // earlier ids may hold rights that have not been inherited
    bool in_doubt = false;       // and a confirmation that is needed for them is missing
    std::set<std::string> confirmed_by;
  };
  void announce(SpaceReplica& space);  // logs a new id and tells the peers

  PerSpace<State> spaces_{context_};
  Micros review_at_ = never;
};

}  // namespace rejoin::node
