#include "fleet/oracle_writes.h"

#include <utility>
#include <vector>

namespace rejoin::simulation {

namespace {

constexpr std::uint64_t value_bytes_max = 16;
constexpr std::uint64_t writes_per_transaction_max = 6;

// Without counters and remove-wins sets. The result of a late write to these depends on whether a
// reset or a removal was collected, which no clock shows. ShopWrites covers them.
WorkloadOptions modelled_types() {
  WorkloadOptions options;
  options.types = {Type::list,         Type::text,         Type::log,         Type::tree,
                   Type::set,          Type::reg,          Type::enable_flag, Type::multi_register,
                   Type::max_register, Type::disable_flag, Type::min_register};
  return options;
}

}  // namespace

OracleWrites::OracleWrites(Cluster& cluster)
    : cluster_(cluster),
      options_(modelled_types()),
      writes_(options_, cluster, keys_, value_bytes_max) {}

Status OracleWrites::write(Host& host, const std::string& space) {
  const std::uint64_t count = cluster_.random().between(1, writes_per_transaction_max);
  const Clock before = host.document(space).clock_with_retired();
  std::vector<Op> ops;
  const auto committed = host.transact(space, "", [&](Transaction& transaction) -> Status {
    for (std::uint64_t i = 0; i < count; ++i)
      REJOIN_TRY(writes_.write_one({host.index(), space}, transaction, ops));
    return {};
  });
  if (committed && committed->event)
    oracle_of(space).record(*committed->event, before, std::move(ops));
  return committed;
}

std::optional<std::string> OracleWrites::wrong_state(const std::string& space,
                                                     const Document& document) {
  const auto oracle = oracles_.find(space);
  if (oracle == oracles_.end()) return std::nullopt;
  ++checks_;
  std::optional<Oracle::Difference> wrong = oracle->second.compare(document);
  if (!wrong) return std::nullopt;
  if (wrong->leaf) {
    for (const auto& line : oracle->second.history(*wrong->leaf, document.clock_with_retired()))
      cluster_.explain("history " + line);
  }
  return std::move(wrong->sentence);
}

}  // namespace rejoin::simulation
