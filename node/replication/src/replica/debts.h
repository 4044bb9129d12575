// Watches the bounded counters whose rights were used twice, for example by a node whose disk was
// rolled back. catalog/debt_ledger.h keeps the results.
#pragma once

#include "replica/step.h"

namespace rejoin::node::debts {

void on_change(Step& step);
void tick(Step& step);

}  // namespace rejoin::node::debts
