#include "host/hosting.h"

#include <zstd.h>

#include <algorithm>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/limits.h"
#include "store/store.h"
#include "types/view_access.h"

namespace rejoin {

std::vector<Written> writes_so_far(Transaction& transaction) {
  const std::optional<Event> draft = ViewAccess::store(transaction.root())->writes.so_far();
  return draft ? writes_of(*draft) : std::vector<Written>();
}

void remove_expiries_at_once(Transaction& transaction) {
  ViewAccess::store(transaction.root())->writes.removes_expiries_at_once = true;
}

bool may_hold_rights(const Document& document) {
  return ViewAccess::store(document.root())->tree.had_bounded_counter();
}

void become_successor(Document& document, const ReplicaId& successor) {
  auto* store = ViewAccess::store(document.root());
  REJOIN_ASSERT(!store->undo.is_open());
  store->writers.become_successor(successor);
}

std::optional<Clock> inheritance(const Document& document) {
  const Writers& writers = ViewAccess::store(document.root())->writers;
  return writers.has_inherited() ? std::optional(writers.inheritance()) : std::nullopt;
}

void restore_inheritance(Document& document, Clock inheritance) {
  ViewAccess::store(document.root())->writers.restore_inheritance(std::move(inheritance));
}

Clock depended_on(const Document& document) {
  Clock ids;
  for (const auto& [id, last] : document.clock()) {
    if (document.is_depended_on(id)) ids.set(id, last);
  }
  return ids;
}

void restore_depended_on(Document& document, const Clock& ids) {
  Writers& writers = ViewAccess::store(document.root())->writers;
  for (const auto& [id, last] : ids) {
    if (const ReplicaIndex r = writers.find(id); r != Writers::none) writers[r].depended_on = last;
  }
}

LatentMemory latent_memory(const Document& document) {
  NodeTree& tree = ViewAccess::store(document.root())->tree;
  return {tree.pool().bytes_saved(), (tree.pool().size() - tree.size()) * sizeof(Node)};
}

std::size_t unpacked_bytes(const Delta& delta) {
  std::size_t bytes = 0;
  for (const std::string_view body : delta.bodies()) {
    const std::uint64_t size = body.starts_with('\1')
                                   ? ZSTD_getFrameContentSize(body.data() + 1, body.size() - 1)
                                   : body.size();
    bytes += std::min<std::uint64_t>(size, limits::delta_bytes_max);
  }
  return bytes;
}

}  // namespace rejoin
