#include "replica/step.h"

namespace rejoin::node {

void Step::advance(const Peer& peer, Progress::Input input) {
  using State = Progress::State;
  using Kind = LinkEffect::Kind;
  Progress& known = progress(peer);
  const State before = known.state();
  known.on(input);
  if (known.is(before)) return;
  if (before == State::absent) tell_link(peer, Kind::present);
  if (known.is(State::in_sync)) {
    tell_link(peer, Kind::in_sync);
  } else if (known.is(State::absent)) {
    tell_link(peer, Kind::absent);
  } else if (before == State::in_sync || before == State::absent) {
    tell_link(peer, Kind::out_of_sync);
  }
}

void Step::doubt(const Peer& peer) {
  const Progress* known = replica.find(peer);
  if (known == nullptr || !known->is(Progress::State::in_sync)) return;
  tell_link(peer, LinkEffect::Kind::wake);
  advance(peer, Progress::Input::change);
}

bool Step::is_log_full() const {
  const bool has_appended = effects.record_bytes > 0;
  return replica.durable &&
         node.log.is_full(effects.record_bytes, has_appended ? dirty_cell_bytes(document) : 0);
}

void Step::append(RecordKind kind, std::string bytes) {
  if (!replica.durable) return;
  replica.log.bytes += bytes.size();
  effects.record_bytes += replica.name.size() + bytes.size() + sizeof(LogRecord);
  effects.records.emplace_back(
      LogRecord{replica.name, kind, std::move(bytes), replica.history.is_kept()});
  effects.joins_batch = true;
  // The sender of a delta waits for its acknowledgement.
  effects.is_urgent |= kind == RecordKind::delta || replica.kind == Replica::Kind::members ||
                       replica.kind == Replica::Kind::devices;
}

void Step::append_now(Record record) {
  effects.records.push_back(std::move(record));
  effects.is_urgent = true;
}

void Step::checkpoint(bool of_all_cells) {
  if (!replica.durable) return;
  checkpoint_soon();
  replica.log.needs_it_next = true;
  replica.log.needs_all_cells |= of_all_cells;
}

void Step::checkpoint_soon() {
  if (!replica.durable) return;
  replica.log.needs_checkpoint = true;
  effects.joins_batch = effects.is_urgent = true;
}

bool Step::reads_first(ReadAhead ahead) {
  if (!context().lends_spaces || is_system() || resumes == ahead.purpose) return false;
  if (options().memory_max != 0) return false;  // the core must account for all that is loaded
  ++replica.pending_reads;
  reads.push_back(std::move(ahead));
  return true;
}

void Step::note_state() {
  effects.has_new_state = effects.has_changed = true;
  note_clock();
}

void Step::note_clock() {
  effects.has_new_clock = effects.has_progressed = true;
  if (!replica.cached_digest) return;  // then no peer is in sync
  replica.cached_digest.reset();
  for (const Peer& peer : audience()) {
    if (replica.find(peer) != nullptr) advance(peer, Progress::Input::change);
  }
}

}  // namespace rejoin::node
