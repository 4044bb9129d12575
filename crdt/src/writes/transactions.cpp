// Beginning and ending transactions, and rolling them back. (Undoing an event: revert/revert.cpp.)
#include <algorithm>
#include <utility>
#include <vector>

#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/codec.h"
#include "writes/local_writes.h"
#include "writes/open_event.h"

namespace rejoin {

void LocalWrites::begin(TransactionOptions options) {
  undo_.open();
  memos_.begin_transaction();
  event_->clear();
  removes_expiries_at_once = false;
  claimant_ = no_node;
  event_->options = std::move(options);
  event_->first = writers_[writers_.own()].clock + 1;
  (void)savepoint();
}

std::size_t LocalWrites::savepoint() {
  settle();
  close_sequence_effect();
  OpenEvent& t = *event_;
  const KnownWriter& writer = writers_[writers_.own()];
  t.savepoints.push_back({t.writes, t.effects.size(), undo_.mark(), writer.index.size(),
                          writer.index.empty() ? 0 : writer.index.back().sequence, writer.clock,
                          cells_.hash, t.path, changed_.size(), cells_.awaiting()});
  return t.savepoints.size() - 1;
}

std::size_t LocalWrites::size() const {
  const bool waits = !event_->texts.empty() || !event_->values.empty();
  return event_->writes + (event_->open.node == no_node ? 0 : 1) + (waits ? 1 : 0);
}

HybridTime LocalWrites::time() const { return event_->options.time; }

void LocalWrites::rollback_to(std::size_t savepoint) {
  OpenEvent& t = *event_;
  REJOIN_REQUIRE(savepoint < t.savepoints.size(),
                 "rollback_to() requires a savepoint of this transaction that was not rolled back");
  waiting_at_ = {};
  claimant_ = no_node;
  t.texts.clear();
  t.values.clear();
  t.open.clear();
  t.savepoints.resize(savepoint + 1);
  const OpenEvent::Savepoint& to = t.savepoints.back();
  while (std::optional<Undo> step = undo_.take_beyond(to.undo)) {
    take_back(*std::move(step), to.sequence + 1);
  }
  // The hash of a sequence is not undone step by step; the whole hash is simply what it was.
  cells_.hash = to.hash;
  KnownWriter& writer = writers_[writers_.own()];
  writer.clock = to.sequence;
  writer.index.resize(to.index);
  if (!writer.index.empty()) writer.index.back().sequence = to.index_last;
  t.effects.resize(to.effects);
  t.writes = to.writes;
  t.path = to.path;
  changed_.shrink(to.changed);
  cells_.shrink_awaiting(to.awaiting);
  (void)undo_.mark();
}

void LocalWrites::take_back(Undo step, Sequence from) {
  Node& n = tree_.node(step.node);
  if (step.kind == Undo::Kind::removal) {
    cells_.undo_removal(step.node, *std::move(step.removal));
    return;
  }
  Cells::Change change(cells_, step.node);
  tree_.doom(step.node);
  if (step.kind == Undo::Kind::sequence) {
    if (n.type == Type::text || step.sequence->restores()) memos_.begin_anew(step.node);
    memos_.undone(step.node, writers_.own(), from);
    with_sequence(n, [&](auto& sequence) {
      step.sequence->roll_back(sequence);
      sequence.removals().forget_from(writers_.own(), from);
    });
    return;
  }
  std::visit([](auto& entries) { entries.clear(); }, n.cell);
  Undo::CellBefore* before = step.before.get();
  cells_.set_touches(step.node,
                     before && before->touches ? std::move(*before->touches) : Touches());
  if (before == nullptr) return;
  n.cell = std::move(before->cell);
  if (before->list || before->text) memos_.begin_anew(step.node);
  if (before->list) extra_of(n).list = std::move(before->list);
  if (before->text) extra_of(n).text = std::move(before->text);
}

void LocalWrites::end() {
  rollback_to(0);
  undo_.close();
  cells_.sweep();
  free_large();
}

void LocalWrites::free_large() {
  event_->free_large();
  undo_.free_large(OpenEvent::bytes_kept_max);
}

namespace {

[[gnu::flatten]] void encode_header(const Event& event,
                                    std::span<const std::pair<std::uint32_t, Sequence>> dependencies,
                                    std::span<const ReplicaId> replicas, Writer& out) {
  out.u8(event_format);
  out.replica(event.writer());
  out.varint(event.first());
  out.varint(event.last() - event.first() + 1);
  out.varint(event.time().value);
  out.bytes(event.author());
  out.bytes(event.note());
  out.varint(replicas.size());
  for (const ReplicaId& id : replicas) out.replica(id);
  out.varint(dependencies.size());
  for (const auto& [index, sequence] : dependencies) {
    out.varint(index);
    out.varint(sequence);
  }
}

}  // namespace

EventPtr LocalWrites::commit() {
  settle();
  close_sequence_effect();
  OpenEvent* t = event_.get();
  undo_.close();
  if (t->writes == 0) {
    cells_.sweep();
    return nullptr;
  }
  KnownWriter& writer = writers_[writers_.own()];
  std::vector<std::pair<std::uint32_t, Sequence>> dependencies;
  for (const ReplicaIndex r : writers_.take_changed()) {
    if (r == writers_.own()) continue;
    writers_[r].depended_on = writers_[r].clock;
    dependencies.push_back({t->replica(r, writers_.own()), writers_[r].clock});
  }

  std::shared_ptr<Event> event(new Event());
  event->writer_ = writer.id;
  event->first_ = t->first;
  event->last_ = writer.clock;
  event->time_ = t->options.time;
  event->author_ = std::move(t->options.author);
  event->note_ = std::move(t->options.note);
  for (ReplicaIndex r : t->replicas) event->replicas_.push_back(writers_.id(r));
  for (const auto& [index, sequence] : dependencies) {
    event->dependencies_.set(event->replicas_[index - 1], sequence);
  }
  std::string& bytes = event->bytes_;
  bytes.reserve(64 + event->author_.size() + event->note_.size() + 16 * event->replicas_.size() +
                12 * dependencies.size() + t->effects.size());
  Writer out(bytes);
  encode_header(*event, dependencies, event->replicas_, out);
  event->effects_at_ = bytes.size();
  out.varint(t->writes);
  out.raw(t->effects);

  writers_.commit_own();
  written_.compact_if_stale(writers_.own());
  cells_.sweep();
  free_large();
  return event;
}

std::optional<Event> LocalWrites::so_far() {
  settle();
  close_sequence_effect();
  if (event_->writes == 0) return std::nullopt;
  Event draft;
  draft.writer_ = writers_.self();
  draft.first_ = event_->first;
  draft.last_ = writers_[writers_.own()].clock;
  for (const ReplicaIndex named : event_->replicas) draft.replicas_.push_back(writers_.id(named));
  Writer out(draft.bytes_);
  out.varint(event_->writes);
  out.raw(event_->effects);
  return draft;
}

}  // namespace rejoin
