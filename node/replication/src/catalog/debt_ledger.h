// Keeps the list of overspent bounded counters in local_space, so that it covers dormant spaces and
// survives a restart.
#pragma once

#include <string>
#include <vector>

#include "catalog/opener.h"

namespace rejoin::node {

class DebtLedger {
 public:
  DebtLedger(const Catalog& catalog, Debts& debts, Opener& opener)
      : catalog_(catalog), debts_(debts), opener_(opener) {}

  void restore();  // local_space has been loaded
  void update(const std::string& space, const Balances& balances);
  std::vector<std::string> problems() const;  // the counters that are below their bounds

 private:
  const Catalog& catalog_;
  Debts& debts_;
  Opener& opener_;
};

}  // namespace rejoin::node
