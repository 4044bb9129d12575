// For programs that host documents, such as a node.
// Threads: as for the document.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

// While it exists, the views that this thread takes of a document are tied to it: using one after
// its end aborts with a message. A host opens one around the application's callbacks, because the
// document changes once they return. Other threads may use the views while it exists.
class ViewScope {
 public:
  explicit ViewScope(const MapView& root);
  ~ViewScope();
  ViewScope(const ViewScope&) = delete;
  ViewScope& operator=(const ViewScope&) = delete;

 private:
  const Store* outer_store_;
};

// While this is set, the thread adds the path of each entry that it looks up in a map. A lookup in
// a map that does not exist adds nothing.
extern thread_local constinit std::vector<Path>* looked_up_paths;

// Calls the application's `write` in a ViewScope, and returns its outcome. `write` cannot end the
// transaction: if it tries, the result is an error. The caller commits after success only.
Status lend_transaction(Transaction& transaction, const std::function<Status(Transaction&)>& write);

// What the open transaction would commit. O(its bytes).
std::vector<Written> writes_so_far(Transaction& transaction);

// A removal normally keeps the entry's expiry for the concurrent writes that may survive it. For
// the rest of this transaction, it removes the expiry too, so that no record has the entry's name.
void remove_expiries_at_once(Transaction& transaction);

// A cell from Document::take_dirty(), without its subtree removals and pins. O(bytes).
std::string_view cell_without_garbage_state(std::string_view key, std::string_view bytes);

// False if the document has had no bounded counter or budget since it was created or loaded, so
// that Document::inherit() would change nothing. O(1).
bool may_hold_rights(const Document& document);
// The bounded counters in which an event or a delta has left a negative account since the last
// call. Only these can have got a BoundedCounterView::debt().
std::set<Path> take_overdrawn_counters(Document& document);
// Those that may have received a request for rights since the last call and, with the value true,
// those in which a decrement has left this replica less than a quarter of the others' rights.
std::map<Path, bool> take_strained_counters(const Document& document);

// Like Document::become(), but keeps exactly the ids that Document::inherit() has inherited. Ids of
// the lineage that have written since then belong to another copy of the store.
void become_successor(Document& document, const ReplicaId& successor);

// The last writes of the ids that Document::inherit() has inherited; unset if it was not called.
// It is not stored with the document, because it holds only within one process. A host that unloads
// a document restores it when it loads the document again.
std::optional<Clock> inheritance(const Document& document);
void restore_inheritance(Document& document, Clock inheritance);
// The same for the ids for which Document::is_depended_on() holds, with their last writes.
Clock depended_on(const Document& document);
void restore_depended_on(Document& document, const Clock& ids);

// Estimates, in bytes. O(cells / 64).
struct LatentMemory {
  std::size_t packed = 0;  // that the document grows by when all its cells are looked at
  std::size_t vacant = 0;  // that it keeps of removed cells, for new ones
};
LatentMemory latent_memory(const Document& document);
// The size of a delta's body once it is unpacked. O(parts).
std::size_t unpacked_bytes(const Delta& delta);

}  // namespace rejoin
