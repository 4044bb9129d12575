// Idempotent writes. They share the records of the command `apply`, so a write can be retried over
// either interface.
#include "base/time_now.h"
#include "rejoin/node/space.h"
#include "server/operations/calls.h"

namespace rejoin::node {

Result<Receipt> Space::transact_once(const IdempotencyKey& key,
                                     const std::function<Status(Transaction&)>& write,
                                     const CommitOptions& options) {
  if (key.client.empty() || key.client.size() > client_bytes_max) {
    return make_error(ErrorCode::invalid_argument,
                      "the client of an idempotency key must be 1 to 64 bytes long", name_);
  }
  const Call call{key.client, key.number};
  std::optional<DoneCall> earlier;
  Result<Receipt> receipt = transact(options, [&](Transaction& transaction) -> Status {
    const MapRef root = transaction.root();
    REJOIN_TRY_ASSIGN(earlier, recall(root, call));
    if (earlier) return {};
    const Dot first = root.next_dot();
    REJOIN_TRY(write(transaction));
    if (root.next_dot() == first) return {};
    return remember(root, call, {}, static_cast<std::int64_t>(time_now().wall_millis));
  });
  if (receipt && earlier) {
    receipt->dot_ = earlier->event;
    receipt->is_repeated_ = true;
  }
  return receipt;
}

}  // namespace rejoin::node
