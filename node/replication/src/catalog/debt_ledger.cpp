#include "catalog/debt_ledger.h"

#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

namespace {
// A register for each space: the path of each counter, and whether it is below its bound.
constexpr char debts_map[] = "debts";
constexpr std::size_t reported_debts_max = 5;
}  // namespace

void DebtLedger::restore() {
  const MapView stored = catalog_.find(local_space)->replica.document().root().map(debts_map);
  for (const Child& space : stored.children()) {
    const Value list = stored.reg(space.name).get().value_or(Value());
    for (Reader in(list.contents()); in.ok() && !in.at_end();) {
      const Result<Path> path = Path::parse(in.bytes(in.remaining()));
      const Balance balance = in.u8() != 0 ? Balance::below_bound : Balance::covered;
      if (path) debts_[space.name][*path] = balance;
    }
  }
}

void DebtLedger::update(const std::string& space, const Balances& balances) {
  Balances& known = debts_[space];
  const Balances before = known;
  for (const auto& [path, balance] : balances) known[path] = balance;
  std::erase_if(known, [](const auto& counter) { return counter.second == Balance::no_debt; });
  if (known != before) {
    std::string list;
    Writer out(list);
    for (const auto& [path, balance] : known) {
      out.bytes(path.to_string());
      out.u8(balance == Balance::below_bound ? 1 : 0);
    }
    // If this fails, the alarm lasts only until the next restart.
    (void)opener_.set_local(debts_map, space, Value::bytes(list));
  }
  if (known.empty()) debts_.erase(space);
}

std::vector<std::string> DebtLedger::problems() const {
  std::vector<std::string> texts;
  for (const auto& [space, balances] : debts_) {
    if (!catalog_.has(space)) continue;
    for (const auto& [path, balance] : balances) {
      if (balance != Balance::below_bound || texts.size() == reported_debts_max) continue;
      texts.push_back("the bounded counter " + path.to_string() + " in '" + space +
                      "' is overspent: rights were used twice, for example after a disk was "
                      "rolled back; increase it to its bound");
    }
  }
  return texts;
}

}  // namespace rejoin::node
