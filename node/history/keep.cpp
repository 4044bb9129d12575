#include "history/keep.h"

#include "rejoin/crdt/delta.h"

namespace rejoin::node::history {

Status begin(Archive& archive, const StoredSpace& stored) {
  const Clock clock = stored.document.clock_with_retired();
  if (auto begun = archive.begin(stored.name, clock, stored.header); !begun) return begun;
  for (const EventPtr& event : stored.recent) archive.add(stored.name, event);
  // What the storage's log had beside events lies somewhere among them.
  archive.skip(stored.name, clock, stored.recent.empty());
  return {};
}

Status begin(Archive& archive, const std::string& space, const Clock& clock) {
  if (auto begun = archive.begin(space, clock); !begun) return begun;
  archive.skip(space, clock);
  return {};
}

Status keep(Archive& archive, const PersistBatch& batch) {
  for (const auto* records : {&batch.superseded, &batch.log}) {
    for (const LogRecord& record : *records) {
      if (!record.archived) continue;
      REJOIN_TRY_ASSIGN(const bool has_history, archive.load(record.space));
      if (!has_history) continue;  // the archive was quarantined after the record was made
      if (record.kind == RecordKind::event) {
        archive.add(record.space, Event::decode(record.bytes).value());
      } else if (record.kind == RecordKind::delta) {
        const Delta delta = Delta::decode(record.bytes).value();
        Clock brought = delta.clock;
        brought.join(delta.retired);
        archive.skip(record.space, brought);
      }
    }
  }
  for (const CheckpointRecord& checkpoint : batch.checkpoints) {
    // Also where history was turned off since.
    REJOIN_TRY_ASSIGN(const bool has_history, archive.load(checkpoint.space));
    if (!has_history) continue;
    if (auto stored = archive.store_all(checkpoint.space, &checkpoint); !stored)
      return stored.error();
  }
  if (auto stored = archive.store(); !stored) return stored.error();
  return archive.sync();
}

}  // namespace rejoin::node::history
