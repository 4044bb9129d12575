#include "server/operations/guarded_write.h"

#include "base/time_now.h"
#include "server/reads/reading.h"

namespace rejoin::node {

Status GuardedWrite::operator()(Transaction& transaction) {
  const MapRef root = transaction.root();
  if (call) {
    auto before = recall(root, *call);
    if (!before) return before;
    is_repeated = before->has_value();
    if (is_repeated) {
      done = std::move(**before);
      return {};
    }
  }
  if (is_exclusive || (conditions && !conditions->empty())) REJOIN_TRY(needs.begin_exclusive());
  if (conditions) unmet = Reading().first_unmet(root, *conditions);
  if (unmet) return {};
  const Dot first = root.next_dot();
  if (auto applied = apply_operations(transaction, operations, done.results, needs); !applied)
    return applied;
  if (!call || root.next_dot() == first) return {};
  return remember(root, *call, done.results, static_cast<std::int64_t>(time_now().wall_millis));
}

}  // namespace rejoin::node
