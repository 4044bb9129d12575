// Undoing an event by another one, which keeps what was written since.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

namespace reverting {
struct Changes;
}

// What is to be known of a place in order to undo what an event wrote there.
struct Past {
  Path place;
  // It reads at the place as the event's writer saw it just before (Document::replay), or as it did
  // earlier. Is consumed.
  Document before;
  // The events that touched the place (touches()) and are not part of that, in an order that
  // respects what they depend on. The event itself may be among them; else it is the first.
  std::vector<EventPtr> since;
  // What find_changes() has made of it.
  std::shared_ptr<const reverting::Changes> changes = {};
  // What the writer of an event had seen, with the event itself. Where this is left out, a write
  // counts as having seen what it names: enough for an event of which nothing was undone since.
  std::function<Clock(const Event&)> seen = {};
};

// The greater part of revert() and undo(), or of redo(), for which no document is needed: so that
// nobody waits for it.
void find_changes(const Event& event, Past& past, bool redo = false);

// For which places these need to know the past: in order, none below another. Several may be
// told together, by a place above them all where nothing else needs to be known.
std::vector<Path> places_to_revert(const Event& event);

struct Reverted {
  std::size_t cells = 0;  // that are as if the event had not been
  // What stays, and why, as half a sentence: "the value was written over since".
  struct Kept {
    Path path;
    std::string reason;
  };
  std::vector<Kept> kept;
};

// Writes what undoes an event that this document includes: the places then read as if it had never
// been, and as if all that others wrote had been written all the same.
//
//   registers, flags, sets,  what the event put goes, and what it replaced or removed is there
//   a tree's nodes           again; not where others wrote over it, or removed the same
//   counters                 what the event added is taken off, what its reset took away is added,
//                            unless others have reset the counter
//   sorted sets              the score of each member is reverted like a counter
//   lists, texts             what it inserted goes, and what others inserted within stays; what it
//                            removed comes back where it was, among what came meanwhile, as new
//                            elements; what it moved goes back, unless others moved it
//   marks                    what it marked looks as before; what comes back has the marks that it
//                            would have
//   bounded counters         the value changes back, within the rights that are here; rights that
//                            were given away stay where they are
//   logs                     keep what was appended
//   a subtree                each cell below comes back
//
// What others wrote in something that the event made (a map in a list, a node of a tree) keeps it
// whole. Of values that stood beside each other in a multi_register, the one that a register would
// read comes back.
//
// Example: A sets the plan to "fly" and adds 3 to the cost in one event. B then adds 2 to the cost.
// Undoing A's event leaves the former plan and a cost that is 2 higher than before.
//
// `pasts` has all of places_to_revert(). Errors are those of the writes (limits); the caller then
// aborts the transaction. Nothing is written where nothing is left to undo. O(what is at the
// places, and the events since).
Result<Reverted> revert(Transaction& transaction, const Event& event, std::vector<Past> pasts);

// ---- Step by step ----
// The same, and remembers it in the event that it writes: events can then be undone one after the
// other, done again, and undone across each other by several people, and each time all reads as if
// those that are undone had never been. `pasts` reach back to before each event in them that is
// undone, and say what writers had seen.
//
// Example: A sets the level to 1, 2 and 3. Undoing the last gives 2, undoing that before 1, doing
// that again 2.
Result<Reverted> undo(Transaction& transaction, const Event& event, std::vector<Past> pasts);
// Does an event again that was undone; with changes that were found for that.
Result<Reverted> redo(Transaction& transaction, const Event& event, std::vector<Past> pasts);

// What undo() or redo() remembered in an event.
struct Undoing {
  Dot event;           // by its id()
  bool undoes = true;  // else it does it again
};
std::optional<Undoing> undoing_of(const Event& event);

}  // namespace rejoin
