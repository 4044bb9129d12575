#include "doors/operations/guarded_write.h"

#include "doors/reads/reading.h"
#include "runtime/shared_core.h"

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
  if (conditions) {
    auto judged = Reading().first_unmet(root, *conditions);
    if (judged) unmet = *judged;
    if (!judged || unmet) return judged;
  }
  const Dot first = root.next_dot();
  if (auto applied = apply_operations(transaction, operations, done.results); !applied)
    return applied;
  if (!call || root.next_dot() == first) return {};
  return remember(root, *call, done.results, static_cast<std::int64_t>(time_now().wall_millis));
}

}  // namespace rejoin::node
