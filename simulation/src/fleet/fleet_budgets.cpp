// A bounded counter in each space, whose rights no restore may let a node spend twice.
#include "fleet/fleet.h"
#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin::simulation {

namespace {
constexpr const char* budget_name = "budget";
}  // namespace

// A node spends all of its rights at once, so that any second use passes the bound.
Status Fleet::use_budget(Host& writer, const std::string& space) {
  std::int64_t rights = 0;
  const auto written = writer.transact(space, "", [&](Transaction& transaction) {
    BoundedCounterRef budget = transaction.root().bounded_counter(budget_name);
    rights = budget.rights_here();
    return rights > 0 ? budget.decrement(rights) : budget.increment(1);
  });
  if (written && rights > 0) world_.count("budgets spent", 1);
  return written;
}

void Fleet::check_budget(const Host& host, const std::string& space) {
  if (!options_.budgets) return;
  const std::int64_t debt = host.document(space).root().bounded_counter(budget_name).debt();
  if (debt == 0) return;
  world_.fail(Promise::bound, host.name() + " shows that " + std::to_string(debt) + " rights in " +
                                  space + " were spent twice");
}

}  // namespace rejoin::simulation
