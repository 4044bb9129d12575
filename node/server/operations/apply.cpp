#include "server/operations/operations.h"
#include "server/operations/table.h"

namespace rejoin::node {

Status apply_operations(Transaction& transaction, const nlohmann::json& operations,
                        OperationResults& results, Coordination& needs) {
  results.clear();
  Applying request{operation_table(), transaction, results, needs};
  Status applied;
  try {
    applied = apply_all({request, transaction.root(), true}, operations);
  } catch (const RequestError& refusal) {
    applied = refusal.error;
  }
  if (request.is_repeated) transaction.rollback_to(0);
  if (request.is_repeated || !applied) results.clear();
  return applied;
}

Status apply_operations(Transaction& transaction, const nlohmann::json& operations) {
  OperationResults unread;
  Coordination none;
  return apply_operations(transaction, operations, unread, none);
}

}  // namespace rejoin::node
