#include "rejoin/crdt/defaults.h"

#include <algorithm>

#include "host/hosting.h"
#include "rejoin/crdt/document.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/history.h"

namespace rejoin {
namespace {

Result<EventPtr> written_by(const ReplicaId& id, const std::function<Status(Transaction&)>& write) {
  Document document(id);
  Transaction transaction = document.begin({HybridTime{1}, "", "defaults"});
  if (Status status = lend_transaction(transaction, write); !status.ok()) {
    transaction.abort();
    return status.error();
  }
  return transaction.commit();
}

bool is_of_rights(const Path& path) {
  return path.type() == Type::counter && path.parent().type() == Type::bounded_counter;
}

}  // namespace

Result<EventPtr> defaults_event(const std::function<Status(Transaction&)>& write) {
  auto event = written_by(ReplicaId::from_words(0, 1), write);
  if (!event.ok() || !*event) return event;
  const std::vector<Path> paths = paths_of(**event);
  if (const auto rights = std::ranges::find_if(paths, is_of_rights); rights != paths.end()) {
    return make_error(ErrorCode::invalid_argument,
                      "the escrow rights of a bounded counter cannot be a default, because no "
                      "replica would hold them",
                      rights->parent().to_string());
  }
  const StateHash content = hash_bytes((*event)->encoded(), 0);
  return written_by(ReplicaId::from_words(content.high, content.low), write);
}

}  // namespace rejoin
