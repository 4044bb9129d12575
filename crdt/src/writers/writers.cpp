#include "writers/writers.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "rejoin/crdt/limits.h"

namespace rejoin {

void Writers::set_id(KnownWriter& writer, const ReplicaId& id) {
  writer.id = id;
  writer.id_hash =
      hash_bytes(std::string_view(reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()));
  // Not among our next event's dependencies before it has written something.
  writer.changed_since_commit = false;
}

ReplicaIndex Writers::intern(const ReplicaId& id) {
  const auto fresh = free_.empty() ? static_cast<ReplicaIndex>(list_.size()) : free_.back();
  const auto [it, added] = by_id_.try_emplace(id, fresh);
  if (!added) return it->second;
  if (free_.empty()) {
    list_.push_back({});
  } else {
    free_.pop_back();
  }
  KnownWriter& writer = list_[fresh];
  set_id(writer, id);
  writer.clock = retired_.get(id);
  writer.retired = writer.clock != 0;
  return fresh;
}

ReplicaIndex Writers::find(const ReplicaId& id) const {
  const auto it = by_id_.find(id);
  return it == by_id_.end() ? none : it->second;
}

void Writers::become(ReplicaId self) {
  own_ = intern(self);
  has_inherited_ = false;
  // The new id's first event depends on everything here.
  for (ReplicaIndex r = 0; r < list_.size(); ++r) note_changed(r);
}

void Writers::become_successor(ReplicaId successor) {
  REJOIN_ASSERT(successor.is_kin_of(self()));
  const bool had_inherited = has_inherited_;
  ended_.set(self(), seen(self()));
  become(successor);
  has_inherited_ = had_inherited;
}

void Writers::take_identity(const Writers& predecessor) {
  become(predecessor.self());
  has_inherited_ = predecessor.has_inherited_;
  ended_ = predecessor.ended_;
}

void Writers::inherit() {
  has_inherited_ = true;
  ended_ = {};
  for (const Clock* known : {&clock_, &retired_}) {
    for (const auto& [id, last] : *known) {
      if (id.is_kin_of(self())) ended_.set(id, last);
    }
  }
}

// An id that somebody writes under all the same is not ours.
bool Writers::owns(const ReplicaId& id) const {
  if (id == self()) return true;
  return has_inherited_ && id.is_kin_of(self()) && seen(id) == ended_.get(id);
}

void Writers::note_changed(ReplicaIndex replica) {
  KnownWriter& writer = list_[replica];
  if (writer.changed_since_commit || writer.clock == 0) return;
  writer.changed_since_commit = true;
  changed_since_commit_.push_back(replica);
}

void Writers::advance(ReplicaIndex replica, Sequence sequence) {
  KnownWriter& writer = list_[replica];
  if (sequence <= writer.clock) return;
  if (writer.retired) list_again(replica);
  writer.clock = sequence;
  clock_.set(writer.id, sequence);
  if (replica != own_) note_changed(replica);
}

bool Writers::includes(const Clock& clock) const {
  if (clock_.includes(clock)) return true;
  return std::all_of(clock.begin(), clock.end(),
                     [&](const auto& entry) { return entry.second <= seen(entry.first); });
}

std::vector<Sequence> Writers::dense(const Clock& clock) const {
  std::vector<Sequence> out(list_.size(), 0);
  for (const auto& [id, sequence] : clock) {
    const ReplicaIndex r = find(id);
    if (r != none) out[r] = sequence;
  }
  return out;
}

std::vector<Sequence> Writers::dense_with_retired(const Clock& clock) const {
  std::vector<Sequence> out = dense(clock);
  for (ReplicaIndex r = 0; r < list_.size(); ++r) {
    if (list_[r].retired && out[r] == 0) out[r] = list_[r].clock;
  }
  return out;
}

bool Writers::is_depended_on(const ReplicaId& id) const {
  const ReplicaIndex replica = find(id);
  return replica != none && list_[replica].clock > 0 &&
         list_[replica].depended_on >= list_[replica].clock;
}

void Writers::raise_floor(Clock forgotten) {
  forgotten.meet(clock_);
  floors.any.join(forgotten);
}

void Writers::raise_element_floor(Clock forgotten) {
  forgotten.meet(clock_);
  floors.elements.join(forgotten);
  raise_floor(std::move(forgotten));
}

std::size_t Writers::memory_bytes() const {
  std::size_t bytes = (clock_.size() + retired_.size()) * sizeof(std::pair<ReplicaId, Sequence>);
  for (const KnownWriter& writer : list_) {
    bytes += sizeof(KnownWriter) + writer.index.capacity() * sizeof(IndexItem);
  }
  return bytes;
}

void Writers::commit_own() {
  const KnownWriter& writer = list_[own_];
  if (writer.retired) list_again(own_);
  clock_.set(writer.id, writer.clock);
}

std::vector<ReplicaIndex> Writers::take_changed() {
  for (const ReplicaIndex r : changed_since_commit_) list_[r].changed_since_commit = false;
  return std::exchange(changed_since_commit_, {});
}

void Writers::encode(Writer& out) const {
  out.varint(list_.size());
  for (const KnownWriter& writer : list_) {
    out.replica(writer.id);
    out.varint(writer.clock);
  }
  retired_.encode(out);
  floors.forgotten.encode(out);
  floors.any.encode(out);
  floors.elements.encode(out);
}

// Stored cells name replicas by their number in this list.
bool Writers::decode(Reader& in, bool with_retired) {
  const ReplicaId self_id = self();
  list_.clear();
  by_id_.clear();
  for (std::uint64_t n = in.varint_at_most(in.remaining() / 16); n > 0 && in.ok(); --n) {
    const ReplicaId id = in.replica();
    const Sequence sequence = in.varint_at_most(limits::sequence_max);
    if (in.ok() && id.is_nil() && sequence == 0 && with_retired) {
      free_.push_back(static_cast<ReplicaIndex>(list_.size()));
      list_.push_back({});
      list_.back().changed_since_commit = false;
      continue;
    }
    if (!in.ok() || id.is_nil() || find(id) != none) return false;
    by_id_.emplace(id, static_cast<ReplicaIndex>(list_.size()));
    list_.push_back({});
    set_id(list_.back(), id);
    list_.back().clock = sequence;
    if (sequence > 0) clock_.set(id, sequence);
  }
  if (with_retired) {
    Result<Clock> retired = Clock::decode(in);
    if (!retired.ok()) return false;
    for (const auto& [id, sequence] : *retired) {
      const ReplicaIndex known = find(id);
      if (known == none) continue;
      if (list_[known].clock != sequence) return false;
      list_[known].retired = true;
      clock_.set(id, 0);
    }
    retired_ = std::move(*retired);
    retired_hash_ = retired_.fingerprint();
  }
  for (Clock* kept : {&floors.forgotten, &floors.any, &floors.elements}) {
    Result<Clock> clock = Clock::decode(in);
    if (!clock.ok() || !includes(*clock)) return false;
    *kept = std::move(*clock);
  }
  own_ = intern(self_id);
  return in.ok();
}

}  // namespace rejoin
