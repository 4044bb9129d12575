#include "writes/local_writes.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <utility>
#include <vector>

#include "cells/key_limit.h"
#include "nodes/node_paths.h"
#include "nodes/scores.h"
#include "rejoin/crdt/limits.h"
#include "state/subtree_remover.h"
#include "writes/open_event.h"

namespace rejoin {

LocalWrites::LocalWrites(State& state, const std::unique_ptr<Pager>& pager, Displace displace)
    : state_(state),
      pager_(pager),
      displace_(std::move(displace)),
      tree_(state.tree),
      writers_(state.writers),
      written_(state.written),
      memos_(state.memos),
      changed_(state.changed),
      undo_(state.undo),
      cells_(state.cells),
      event_(std::make_unique<OpenEvent>()) {}

LocalWrites::~LocalWrites() = default;

std::size_t LocalWrites::encoded_bytes_max(std::span<const Value> values) {
  constexpr std::size_t header_bytes_max = 11;  // the kind, and a varint
  std::size_t bytes = 0;
  for (const Value& value : values) bytes += header_bytes_max + value.contents().size();
  return bytes;
}

std::size_t LocalWrites::encoded_bytes() const {
  return event_->effects.size() + event_->open.content.size() +
         (event_->values.empty() ? 0 : waiting_bytes_);
}

bool LocalWrites::has_room_for(std::size_t bytes) const {
  constexpr std::size_t reserved_bytes = std::size_t{4} << 20;  // for the header and waiting text
  return bytes + encoded_bytes() <= limits::event_bytes_max - reserved_bytes;
}

Error LocalWrites::too_large(NodeIndex index) const {
  return make_error(ErrorCode::limit_exceeded, "the transaction is too large; commit it in parts",
                    tree_.path_of(index).to_string());
}

Status LocalWrites::check_room(NodeIndex index, std::span<const Value> values) const {
  return has_room_for(encoded_bytes_max(values)) ? Status() : too_large(index);
}

Status LocalWrites::check_writable(NodeIndex index) const {
  const std::size_t bytes = event_->effects.size() + event_->open.content.size();
  if (bytes > limits::event_bytes_max / 2 || event_->writes >= limits::event_effects_max ||
      !has_room_for(limits::value_bytes_max)) {
    return too_large(index);
  }
  // What is there already was checked when it was written.
  if (tree_.node(index).live > 0) return {};
  if (Status fits = check_depth(tree_.depth_of(index), index); !fits.ok()) return fits;
  // Nothing lives below an element that is gone.
  for (NodeIndex i = index; i != NodeTree::root && tree_.node(i).live == 0;
       i = tree_.node(i).parent) {
    if (!cells_.is_orphan(i)) continue;
    return make_error(ErrorCode::not_found, "the list element that contains this path was removed",
                      tree_.path_of(index).to_string());
  }
  for (NodeIndex i = index; i != NodeTree::root; i = tree_.node(i).parent) {
    const Value& key = tree_.node(i).key;
    const std::size_t limit = key_bytes_max_below(tree_.parent_type(tree_.node(i)));
    if (key.contents().size() > limit) {
      return make_error(ErrorCode::limit_exceeded,
                        "a name or element may have at most " + std::to_string(limit) +
                            " bytes, got " + std::to_string(key.contents().size()),
                        tree_.path_of(tree_.node(i).parent).to_string());
    }
    if (tree_.node(i).live > 0) break;
    if (key.is_string() && !is_valid_utf8(key.as_string())) {
      return make_error(ErrorCode::invalid_argument, "a name is not valid UTF-8; use bytes",
                        tree_.path_of(tree_.node(i).parent).to_string());
    }
  }
  return {};
}

Status LocalWrites::check_depth(std::size_t depth, NodeIndex at) const {
  if (depth <= limits::path_depth_max) return {};
  return make_error(ErrorCode::limit_exceeded,
                    "a path may have at most " + std::to_string(limits::path_depth_max) +
                        " steps, got " + std::to_string(depth),
                    tree_.path_of(at).to_string());
}

void LocalWrites::encode_path(NodeIndex index, Writer& out) {
  std::vector<NodeIndex>& last = event_->path;
  // Nearly always the cell of the write before, or one beside it.
  if (!last.empty() && last.back() == index) {
    out.varint(last.size());
    out.varint(0);
    return;
  }
  const Node& n = tree_.node(index);
  if (!last.empty() && n.parent == tree_.node(last.back()).parent) {
    out.varint(last.size() - 1);
    out.varint(1);
    out.u8(static_cast<std::uint8_t>(n.type));
    n.key.encode(out);
    last.back() = index;
    return;
  }
  encode_node_path(tree_, index, last, out);
}

void LocalWrites::encode_dot(LocalDot dot, Writer& out) {
  out.varint(event_->replica(dot.replica, writers_.own()));
  out.varint(dot.sequence);
}

void LocalWrites::encode_origins(ElementId left, ElementId right, Writer& out) {
  for (const ElementId origin : {left, right}) {
    encode_dot({origin.is_boundary() ? writers_.own() : origin.replica, origin.sequence}, out);
  }
}

void LocalWrites::displace_for(NodeIndex written) {
  const NodeIndex claimant = std::exchange(claimant_, no_node);
  while (written != no_node && written != claimant) written = tree_.node(written).parent;
  if (written == claimant) displace_(claimant, claim_intent_);
}

Sequence LocalWrites::begin_write(EffectKind kind, NodeIndex index, Sequence dots) {
  honour_claim(index);
  settle();
  close_sequence_effect();
  KnownWriter& writer = writers_[writers_.own()];
  const Sequence first = writer.clock + 1;
  writer.clock += dots;
  ++event_->writes;
  Writer out(event_->effects);
  out.u8(static_cast<std::uint8_t>(kind));
  encode_path(index, out);
  written_.append(writers_.own(), writer.clock, index);
  return first;
}

void LocalWrites::put(NodeIndex index, const Value& value) {
  const Sequence sequence = begin_write(EffectKind::put, index);
  Cells::Change change(cells_, index);
  Entries& entries = std::get<Entries>(tree_.node(index).cell);
  Writer out(event_->effects);
  if (tree_.node(index).type == Type::element && tree_.removal_wins(tree_.node(index))) {
    // Other replicas may still hold entries that were collected here, even if the element has
    // entries here too: those of an absent device arrive after the collection.
    Clock replaced = writers_.floors.forgotten;
    for (const Entry& e : entries) replaced.advance(writers_.to_dot(e.dot()));
    out.varint(replaced.size());
    for (const auto& [id, last] : replaced) encode_dot({writers_.find(id), last}, out);
  } else {
    out.varint(entries.size());
    for (const Entry& e : entries) encode_dot(e.dot(), out);
  }
  for (const Entry& e : entries) ++writers_[e.replica].stale;
  value.encode(out);
  undo_.take_entries(index, tree_.node(index));
  entries.push_back(Entry{sequence, writers_.own(), event_->options.time, value});
  cells_.clear_touches(index);
  const Node& n = tree_.node(index);
  if (tree_.removal_wins(n) && !value.as_bool()) cells_.remember_for_prune(index);
}

void LocalWrites::remove_entries(NodeIndex index, const std::optional<Dot>& only) {
  const Sequence sequence = begin_write(EffectKind::remove, index);
  cells_.save_cell(index);
  Cells::Change change(cells_, index);
  Entries& entries = std::get<Entries>(tree_.node(index).cell);
  const auto gone = std::partition(entries.begin(), entries.end(), [&](const Entry& e) {
    return only && writers_.to_dot(e.dot()) != *only;
  });
  Writer out(event_->effects);
  out.varint(static_cast<std::uint64_t>(entries.end() - gone));
  for (auto e = gone; e != entries.end(); ++e) {
    encode_dot(e->dot(), out);
    ++writers_[e->replica].stale;
  }
  entries.erase(gone, entries.end());
  cells_.clear_touches(index);
  cells_.add_touch(index, {writers_.own(), sequence});
}

bool LocalWrites::counter_would_overflow(NodeIndex index, std::int64_t amount) const {
  std::int64_t total = 0;
  for (const CounterEntry& e : std::get<CounterEntries>(tree_.node(index).cell)) {
    if (e.replica == writers_.own()) total = e.total;
  }
  std::int64_t sum;
  return __builtin_add_overflow(total, amount, &sum);
}

void LocalWrites::counter_add(NodeIndex index, std::int64_t amount) {
  const CounterEntries& entries = std::get<CounterEntries>(tree_.node(index).cell);
  const auto* own = std::ranges::find(entries, writers_.own(), &CounterEntry::replica);
  counter_write(index, (own == entries.end() ? 0 : own->total) + amount, std::nullopt);
}

void LocalWrites::counter_write(NodeIndex index, std::int64_t total,
                                std::optional<std::int64_t> base) {
  const Sequence sequence = begin_write(EffectKind::counter_add, index);
  cells_.save_cell(index);
  Cells::Change change(cells_, index);
  CounterEntries& entries = std::get<CounterEntries>(tree_.node(index).cell);
  CounterEntry* own = nullptr;
  for (CounterEntry& e : entries) {
    if (e.replica == writers_.own()) own = &e;
  }
  if (own == nullptr) {
    // Its base lies just before it, so that it takes over from whatever part of ours others
    // remember.
    entries.push_back(CounterEntry{sequence, writers_.own(), 0, sequence - 1, 0});
    own = &entries.back();
  } else {
    ++writers_[writers_.own()].stale;
  }
  own->sequence = sequence;
  own->total = total;
  if (base) {
    own->base_sequence = sequence - 1;
    own->base = *base;
  }
  Writer out(event_->effects);
  out.zigzag(own->total);
  out.varint(own->base_sequence);
  out.zigzag(own->base);
  cells_.subsume_touches(index, writers_.own());
}

bool LocalWrites::score_add(NodeIndex member, double amount, double start) {
  const auto& parts = std::get<CounterEntries>(tree_.node(member).cell);
  const auto* own = std::ranges::find(parts, writers_.own(), &CounterEntry::replica);
  const bool continues = own != parts.end() && own->live();
  const double total = (continues ? score_of_bits(own->total) : start) + amount;
  if (!std::isfinite(total)) return false;
  counter_write(member, std::bit_cast<std::int64_t>(total),
                continues ? std::nullopt : std::optional(std::bit_cast<std::int64_t>(start)));
  return true;
}

void LocalWrites::counter_reset(NodeIndex index, std::optional<ReplicaIndex> only) {
  const Sequence sequence = begin_write(EffectKind::counter_reset, index);
  cells_.save_cell(index);
  Cells::Change change(cells_, index);
  CounterEntries& entries = std::get<CounterEntries>(tree_.node(index).cell);
  Writer out(event_->effects);
  const auto is_reset = [&](const CounterEntry& e) {
    return e.live() && e.replica == only.value_or(e.replica);
  };
  out.varint(static_cast<std::uint64_t>(std::count_if(entries.begin(), entries.end(), is_reset)));
  for (CounterEntry& e : entries) {
    if (!is_reset(e)) continue;
    encode_dot({e.replica, e.sequence}, out);
    out.zigzag(e.total);
    e.base_sequence = e.sequence;
    e.base = e.total;
  }
  if (!only) cells_.clear_touches(index);
  cells_.add_touch(index, {writers_.own(), sequence});
}

// Retired ids are listed only if they have something to remove, or the event has named them.
Clock LocalWrites::removal_clock(NodeIndex index, bool keep_self) {
  Clock clock = writers_.clock();
  if (writers_[writers_.own()].clock > 0)
    clock.set(writers_.self(), writers_[writers_.own()].clock);
  if (!writers_.retired().empty()) {
    const std::vector<Sequence> firsts = first_removable_writes(tree_, writers_, index, keep_self);
    for (ReplicaIndex r = 0; r < writers_.size(); ++r) {
      const KnownWriter& writer = writers_[r];
      if (!writer.retired) continue;
      if (firsts[r] != 0 || !may_omit(writer.id, writers_.retired(), writers_.floors.forgotten)) {
        clock.set(writer.id, writer.clock);
      }
    }
  }
  for (const ReplicaIndex r : event_->replicas) {
    if (writers_[r].retired) clock.set(writers_[r].id, writers_[r].clock);
  }
  return clock;
}

void LocalWrites::remove_subtree(NodeIndex index, bool keep_self) {
  honour_claim(index);
  if (pager_ && pager_->has_evicted()) {
    pager_->load_for_removal(index, std::vector(writers_.size(), limits::sequence_max));
  }
  // A counter's entry cannot be split by a clock: what is removed of it is said explicitly.
  std::vector<NodeIndex> counters;
  const std::function<void(NodeIndex)> collect = [&](NodeIndex i) {
    if (is_counter(tree_.node(i).type) && tree_.is_live(tree_.node(i))) counters.push_back(i);
    tree_.for_each_child(i, collect);
  };
  collect(index);
  for (NodeIndex counter : counters) counter_reset(counter);

  // An open effect names its ids when it is closed.
  settle();
  close_sequence_effect();
  write_removal(index, keep_self, removal_clock(index, keep_self));
}

// A writer's entries are in the order of their dots, so a clock can name the first ones.
bool LocalWrites::remove_first_entries(NodeIndex log, std::size_t count) {
  settle();
  close_sequence_effect();
  if (event_->writes > 0)
    return false;  // the clock must include the dots that earlier effects name
  Clock clock;
  tree_.node(log).extra->list->for_each_live(0, count, [&](const ListSequence::Piece& piece) {
    clock.advance({writers_.id(piece.id.replica), piece.id.sequence + (piece.count - 1)});
  });
  if (pager_ && pager_->has_evicted()) pager_->load_for_removal(log, writers_.dense(clock));
  write_removal(log, true, std::move(clock));
  return true;
}

void LocalWrites::write_removal(NodeIndex index, bool keep_self, Clock clock) {
  const Sequence sequence = begin_write(EffectKind::remove_subtree, index);
  Writer out(event_->effects);
  out.varint(keep_self ? 1 : 0);
  out.varint(clock.size());
  for (const auto& [id, last] : clock) encode_dot({writers_.find(id), last}, out);
  SubtreeRemover(state_).remove({{writers_.own(), sequence}, index, std::move(clock), keep_self});
}

}  // namespace rejoin
