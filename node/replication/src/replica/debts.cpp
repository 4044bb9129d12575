#include "replica/debts.h"

#include <ranges>
#include <set>
#include <utility>

#include "host/hosting.h"
#include "host/paging.h"
#include "rejoin/crdt/types/bounded_counter.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node::debts {

namespace {

void review_later(Step& step) {
  Micros& due = step.replica.review_debts_at;
  if (due != never) return;
  due = step.now() + step.options().exchange_interval;
  step.wake_by(due);
}

Balance balance_of(const Document& document, const Path& path) {
  const BoundedCounterView counter =
      document.root().at(path.parent()).bounded_counter(path.steps().back().key.as_string());
  if (counter.debt() == 0) return Balance::no_debt;
  return counter.value() < counter.bound() ? Balance::below_bound : Balance::covered;
}

template <class Paths>
void review(Step& step, const Paths& counters) {
  Balances balances;
  for (const Path& path : counters) {
    Balance& balance = balances[path] = Balance::covered;  // so that a failed read is repeated
    if (!catch_load_error([&] { balance = balance_of(step.document, path); })) review_later(step);
  }
  step.effects.cluster.emplace_back(cluster_effect::BalancesRead{std::move(balances)});
}

}  // namespace

void on_change(Step& step) {
  const std::set<Path> overdrawn = take_overdrawn_counters(step.document);
  if (!overdrawn.empty()) review(step, overdrawn);
  if (!overdrawn.empty() || step.node.debts.contains(step.replica.name)) review_later(step);
}

void tick(Step& step) {
  if (step.replica.review_debts_at > step.now()) return;
  step.replica.review_debts_at = never;
  const auto known = step.node.debts.find(step.replica.name);
  if (known != step.node.debts.end()) review(step, std::views::keys(known->second));
}

}  // namespace rejoin::node::debts
