#include "catalog/held_ledger.h"

#include <utility>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/types/map.h"

namespace rejoin::node {

namespace {
constexpr char held_counts_map[] = "held";
}  // namespace

void HeldLedger::restore() {
  const MapView stored = catalog_.find(local_space)->replica.document().root().map(held_counts_map);
  for (const Child& space : stored.children()) {
    const Value value = stored.reg(space.name).get().value_or(Value());
    for (Reader in(value.contents()); in.ok() && !in.at_end();) {
      const std::string device(in.bytes(transport::name_bytes_max));
      devices_.held[space.name][device] = in.varint();
    }
  }
}

Status HeldLedger::store(const std::string& space, DeviceIndex::HeldCounts counts) {
  if (counts.empty() && !devices_.held.contains(space)) return {};
  std::string bytes;
  Writer out(bytes);
  for (const auto& [device, count] : counts) {
    out.bytes(device);
    out.varint(count);
  }
  REJOIN_TRY(opener_.set_local(held_counts_map, space, Value::bytes(bytes)));
  devices_.held.erase(space);
  if (!counts.empty()) devices_.held.emplace(space, std::move(counts));
  return {};
}

}  // namespace rejoin::node
