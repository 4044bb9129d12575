#include "deltas/delta_joiner.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "deltas/late_elements.h"
#include "deltas/reinsertions.h"
#include "deltas/retire.h"
#include "rejoin/crdt/assert.h"
#include "segments/segments.h"
#include "state/join_sequence.h"
#include "state/subtree_remover.h"

namespace rejoin {

namespace {

constexpr auto is_beyond = [](const auto& piece, const std::vector<Sequence>& clock) {
  return piece.id.sequence + piece.count - 1 > clock[piece.id.replica];
};

// Origins cannot place elements that the sender has settled, or those concurrent with them. A
// replica that lacks such elements and has none of its own can take the sender's sequence instead.
bool is_superseded(const Node& node, const DecodedSequence& decoded,
                   const std::vector<Sequence>& ours, const std::vector<Sequence>& theirs) {
  const auto is_new = [&](const auto& piece) { return piece.settled && is_beyond(piece, ours); };
  return std::ranges::any_of(decoded.pieces, is_new) && !has_element_beyond(node, theirs);
}

// The new elements that arrive already removed.
std::vector<ElementRange> removed_beyond(const DecodedSequence& decoded,
                                         const std::vector<Sequence>& ours) {
  std::vector<ElementRange> removed;
  for (const DecodedSequence::Piece& piece : decoded.pieces) {
    if (piece.live || piece.away || !is_beyond(piece, ours)) continue;
    removed.push_back({piece.id, piece.count});
  }
  return removed;
}

}  // namespace

bool has_element_within(const Node& node, const std::vector<Sequence>& clock) {
  bool has = false;
  with_existing_sequence(node, [&](const auto& sequence) {
    sequence.for_each_resident_piece(
        [&](const auto& piece) { has = has || piece.id.sequence <= clock[piece.id.replica]; });
    sequence.for_each_stub([&](const auto& stub) { has = has || stub.has_element_within(clock); });
  });
  return has;
}

bool has_element_beyond(const Node& node, const std::vector<Sequence>& clock) {
  bool has = false;
  with_existing_sequence(node, [&](const auto& sequence) {
    const auto check = [&](const auto& piece) { has = has || is_beyond(piece, clock); };
    sequence.for_each_resident_piece(check);
    sequence.for_each_stub([&](const auto& stub) { std::ranges::for_each(stub.elements, check); });
  });
  return has;
}

Result<Applied> DeltaJoiner::join(const Delta& delta) {
  REJOIN_ASSERT(!store_.undo.is_open());
  if (!writers_.includes(delta.base)) return Applied::missing;
  std::optional<Clock> retired = delta.retired;
  if (retired->empty()) retired = writers_.retired_there(delta.clock, delta.retired_hash);
  if (!retired) return Applied::missing;
  if (!rebase_ && writers_.includes(delta.clock) && writers_.includes(*retired)) {
    const bool is_news = writers_.adopt_retired(delta.retired);
    free_unused_numbers(store_);
    return is_news ? Applied::applied : Applied::duplicate;
  }
  const SeenThere seen_there{delta.clock, *retired};

  // All of it is decoded before anything changes. A state in parts may be large: these are decoded
  // twice, so that there is one of them at a time.
  const std::vector<std::string_view> bodies = delta.bodies();
  std::optional<DecodedBody> whole;
  std::vector<ReplicaId> named;
  const bool may_forget = delta.scope != Delta::Scope::since;
  for (const std::string_view body : bodies) {
    Result<DecodedBody> decoded = decode_body(body, may_forget, seen_there);
    if (!decoded.ok()) return std::move(decoded).error();
    named.insert(named.end(), decoded->table.begin(), decoded->table.end());
    if (Status loaded = load([&] { load_targets(*decoded, delta, seen_there); }); !loaded.ok())
      return loaded.error();
    if (bodies.size() == 1) whole = *std::move(decoded);
  }
  if (may_forget) {
    Status loaded = load([&] { load_judged(delta, seen_there); });
    if (!loaded.ok()) return std::move(loaded).error();
  }

  // From here on nothing fails.
  const SegmentCache::Scope preloaded(store_.segment_cache(), SegmentCache::Mode::preloaded);
  for (const ReplicaId& id : named) writers_.intern(id);
  for (const auto& [id, sequence] : delta.clock) writers_.intern(id);
  Joining joining{may_forget, {}, {}, {}, {}, {}};
  for (const KnownWriter& writer : writers_) {
    joining.ours.push_back(writer.clock);
    joining.theirs.push_back(seen_there(writer.id));
  }
  if (!joining.complete) joining.unbased = unbased_of(delta);
  // A rebase holds the writes into removed elements itself.
  const std::vector<Sequence> theirs = joining.theirs;
  const auto was_seen = [&](LocalDot write) {
    return rebase_ != nullptr ||
           write.sequence <= std::min(joining.ours[write.replica], theirs[write.replica]);
  };
  const MergeNotes::Removal noting(cells_.merges, was_seen);
  Clock floor, element_floor, forgotten;
  for (const std::string_view body : bodies) {
    DecodedBody decoded = whole ? *std::move(whole) : *decode_body(body, may_forget, seen_there);
    join_body(decoded, *retired, joining);
    forgotten.join(decoded.forgotten);
    floor.join(decoded.floor);
    element_floor.join(decoded.element_floor);
  }
  remove_reinserted_entries(joining);
  if (joining.complete) {
    join_absent(delta, joining);
  } else if (!joining.unbased.empty()) {
    joining.complete = true;
    joining.theirs = joining.unbased;
    join_absent(delta, joining);
  }
  // Only now it is known which elements are there.
  for (const NodeIndex index : joining.below_lists) {
    if (cells_.is_below_orphan(index)) cells_.drop(index);
  }
  take_clocks(delta, *retired, {std::move(floor), std::move(element_floor), std::move(forgotten)});
  store_.written.insert_sorted(std::move(joining.items));
  store_.written.compact_all_stale();
  cells_.sweep();
  free_unused_numbers(store_);
  return Applied::applied;
}

void DeltaJoiner::read_ahead(const Delta& delta) {
  std::optional<Clock> retired = delta.retired;
  if (retired->empty()) retired = writers_.retired_there(delta.clock, delta.retired_hash);
  if (!retired || !writers_.includes(delta.base) || writers_.includes(delta.clock)) return;
  const SeenThere seen_there{delta.clock, *retired};
  const bool may_forget = delta.scope != Delta::Scope::since;
  const Status loaded = load([&] {
    for (const std::string_view body : delta.bodies()) {
      const Result<DecodedBody> decoded = decode_body(body, may_forget, seen_there);
      if (!decoded) return;
      load_targets(*decoded, delta, seen_there);
    }
    if (may_forget) load_judged(delta, seen_there);
  });
  if (!loaded) throw LoadError(loaded.error());
  cells_.sweep();
}

void DeltaJoiner::take_clocks(const Delta& delta, const Clock& retired_there,
                              Writers::Floors floors) {
  auto& [floor, element_floor, forgotten] = floors;
  // Subtree removals within the sender's floor came without records, so they have pinned nothing.
  for (const auto& [id, sequence] : floor) {
    if (sequence > writers_.seen(id)) element_floor.advance({id, sequence});
  }
  for (const auto& [id, sequence] : delta.clock) writers_.advance(writers_.intern(id), sequence);
  writers_.floors.forgotten.join(forgotten);
  writers_.floors.any.join(floor);
  writers_.floors.elements.join(element_floor);
  // What only they leave out of their clock lies within their floors; what is left out here has no
  // place in any.
  for (const auto& [id, sequence] : retired_there) {
    if (writers_.clock().get(id) == 0) continue;
    if (!floor.empty()) writers_.floors.any.advance({id, sequence});
    if (!element_floor.empty()) writers_.floors.elements.advance({id, sequence});
  }
  for (const auto& [id, sequence] : delta.clock) {
    if (writers_.clock().get(id) != 0) continue;
    writers_.floors.any.set(id, 0);
    writers_.floors.elements.set(id, 0);
  }
  writers_.adopt_retired(delta.retired);
}

void DeltaJoiner::begin_part(const Clock& ours, const Clock& theirs, Rebasing* rebase) {
  rebase_ = rebase;
  part_ = Joining{true, writers_.dense(ours), writers_.dense(theirs), {}, {}, {}};
}

void DeltaJoiner::join_in_part(NodeIndex index, DecodedCell& cell, bool has_all_elements) {
  REJOIN_ASSERT(part_.has_value());
  if (cells_.is_below_orphan(index)) return;
  load_for_join(store_, index, cell.sequence, part_->ours);
  if (has_all_elements) load_judged_elements(index, part_->theirs);
  const SegmentCache::Scope preloaded(store_.segment_cache(), SegmentCache::Mode::preloaded);
  part_->complete = has_all_elements;
  join_cell(index, cell, *part_);
}

void DeltaJoiner::join_in_part(SubtreeRemoval removal, const Clock& retired_there,
                               const Clock& forgotten_there) {
  REJOIN_ASSERT(part_.has_value());
  if (cells_.is_below_orphan(removal.node)) return;
  part_->items.push_back({removal.dot.replica, {removal.dot.sequence, tree_.ref(removal.node)}});
  SubtreeRemover(store_).add_record(std::move(removal), retired_there, forgotten_there);
}

void DeltaJoiner::end_part() {
  REJOIN_ASSERT(part_.has_value());
  store_.written.insert_sorted(std::move(part_->items));
  store_.written.compact_all_stale();
  cells_.sweep();
}

Status DeltaJoiner::load(FunctionRef<void()> loading) {
  Status loaded = store_.has_evicted() ? catch_load_error(loading) : Status();
  if (!loaded.ok()) cells_.sweep();
  return loaded;
}

void DeltaJoiner::load_targets(const DecodedBody& body, const Delta& delta,
                               const SeenThere& seen_there) {
  std::vector<NodeIndex> path{NodeTree::root};
  const auto walk = [&](const PathRest& rest) {
    path.resize(rest.shared + 1);
    for (const Step& step : rest.steps) {
      path.push_back(tree_.find_or_create_child(path.back(), step.type, step.key));
      (void)cells_.is_orphan(path.back());  // loads the element
    }
    return path.back();
  };
  for (const DecodedBody::Removal& removal : body.removals) {
    const NodeIndex index = walk(removal.path);
    if (removal.dot.sequence > writers_.seen(body.table[removal.dot.replica])) {
      store_.pager->load_for_removal(index, writers_.dense(removal.clock));
      if (const std::vector<Sequence> unbased = unbased_of(delta); !unbased.empty()) {
        store_.pager->load_for_removal(index, unbased);
      }
    }
  }
  std::vector<NodeIndex> logs;
  std::vector<DotRange> reinserted;
  for (const DecodedBody::NamedCell& named : body.cells) {
    const NodeIndex index = walk(named.path);
    const Node& node = tree_.node(index);
    if (Reinsertions::is_record(store_, index)) {
      if (const auto ids = Reinsertions::old_ids(node.key, named.cell.entries))
        reinserted.push_back(*ids);
    }
    if (!has_stubs(node)) continue;
    if (node.type == Type::log) logs.push_back(index);
    DecodedCell cell = named.cell;
    cell.for_each_dot([&](ReplicaIndex& r, Sequence) { r = writers_.intern(body.table[r]); });
    std::vector<Sequence> ours, theirs;
    for (const KnownWriter& writer : writers_) {
      ours.push_back(writer.clock);
      theirs.push_back(seen_there(writer.id));
    }
    load_for_join(store_, index, cell.sequence, ours);
    if (delta.scope == Delta::Scope::since) theirs = unbased_of(delta);
    if (!theirs.empty()) load_judged_elements(index, theirs);
  }
  for (const NodeIndex log : logs) {
    for (const DotRange& ids : reinserted) {
      tree_.node(log).extra->list->load_elements({writers_.to_element(ids.first), ids.count});
    }
  }
}

// The sender may have removed the elements that it has seen. A rebase may replace all of them.
void DeltaJoiner::load_judged_elements(NodeIndex index, const std::vector<Sequence>& theirs) {
  const bool may_adopt = rebase_ && has_element_within(tree_.node(index), theirs);
  with_existing_sequence(tree_.node(index), [&](const auto& sequence) {
    sequence.load_where([&](const SegmentSummary& stub) {
      return may_adopt || stub.has_living_element_within(theirs);
    });
  });
}

// A cell that the delta does not name changes only if the sender has seen one of its writes.
void DeltaJoiner::load_judged(const Delta& delta, const SeenThere& seen_there) {
  std::vector<Sequence> theirs;
  for (const KnownWriter& writer : writers_) {
    theirs.push_back(std::min(writer.clock, seen_there(writer.id)));
  }
  if (std::ranges::count(theirs, 0) == std::ssize(theirs)) return;
  std::vector<std::uint64_t> judged = delta.judged;
  std::ranges::sort(judged);
  store_.pager->load_matching(NodeTree::root, [&](NodeIndex index) {
    const Node& node = tree_.node(index);
    if (delta.scope == Delta::Scope::cells) {
      const bool is_judged = std::ranges::binary_search(judged, node.path_hash.low);
      if (is_judged) load_judged_elements(index, theirs);
      return is_judged;
    }
    load_judged_elements(index, theirs);
    bool is_seen = has_element_within(node, theirs);
    const auto check = [&](const auto& write) {
      is_seen |= write.sequence <= theirs[write.replica];
    };
    std::visit([&](const auto& entries) { std::ranges::for_each(entries, check); }, node.cell);
    return is_seen;
  });
}

// The sender assumed that nothing of these ids is here, so its subtree removals need not list them.
// But the delta has all their live entries, so any other in a removed subtree is gone.
std::vector<Sequence> DeltaJoiner::unbased_of(const Delta& delta) const {
  Clock unbased;
  for (const auto& [id, sequence] : delta.clock) {
    if (delta.base.get(id) == 0 && writers_.seen(id) != 0) unbased.set(id, sequence);
  }
  return unbased.empty() ? std::vector<Sequence>() : writers_.dense(unbased);
}

void DeltaJoiner::join_body(DecodedBody& body, const Clock& retired_there, Joining& joining) {
  std::vector<ReplicaIndex> local;
  for (const ReplicaId& id : body.table) local.push_back(writers_.find(id));
  std::vector<NodeIndex> path;
  const auto walk = [&](const PathRest& rest) {
    path.resize(rest.shared);
    for (const Step& step : rest.steps) {
      path.push_back(tree_.find_or_create_child(path.empty() ? NodeTree::root : path.back(),
                                                step.type, step.key));
    }
    for (const NodeIndex node : path) cells_.merges.note_path(node);
    const auto in_list = [&](NodeIndex i) {
      return tree_.parent_type(tree_.node(i)) == Type::list;
    };
    if (std::any_of(path.begin(), path.end(), in_list)) joining.below_lists.push_back(path.back());
    return path.empty() ? NodeTree::root : path.back();
  };
  for (DecodedBody::Removal& r : body.removals) {
    const NodeIndex index = walk(r.path);
    const LocalDot dot{local[r.dot.replica], r.dot.sequence};
    if (dot.sequence <= joining.ours[dot.replica]) continue;
    joining.items.push_back({dot.replica, {dot.sequence, tree_.ref(index)}});
    joining.removed.push_back(tree_.ref(index));
    SubtreeRemover(store_).remove({dot, index, std::move(r.clock), r.keep_self}, retired_there,
                                  body.forgotten);
  }
  for (DecodedBody::NamedCell& named : body.cells) {
    const NodeIndex index = walk(named.path);
    named.cell.for_each_dot([&](ReplicaIndex& r, Sequence) { r = local[r]; });
    join_cell(index, named.cell, joining);
    if (joining.complete || !joining.unbased.empty()) joining.told.push_back(tree_.ref(index));
    if (tree_.node(index).type == Type::log) joining.logs.push_back(tree_.ref(index));
    note_reinsertion(index, joining);
  }
}

void DeltaJoiner::note_reinsertion(NodeIndex index, Joining& joining) {
  const std::optional<DotRange> old_ids = Reinsertions::new_record_in(store_, index, joining.ours);
  if (!old_ids) return;
  const ElementId first = writers_.to_element(old_ids->first);
  if (first.replica >= joining.ours.size() || first.sequence > joining.ours[first.replica]) return;
  const Sequence seen = joining.ours[first.replica] - first.sequence + 1;
  joining.reinserted.push_back({first, std::min(old_ids->count, seen)});
}

// No effect removes single entries of a log, so the record of a 0.2.0 rebase does. The log is in
// the same delta, because it has the new entries.
void DeltaJoiner::remove_reinserted_entries(const Joining& joining) {
  if (joining.reinserted.empty()) return;
  for (const NodeRef& log : joining.logs) {
    const NodeIndex index = tree_.resolve(log);
    if (index == no_node) continue;
    const Cells::Change change(cells_, index);
    for (const ElementRange& range : joining.reinserted) {
      cells_.remove_elements(index, range.id, range.count);
    }
    cells_.remember_for_prune(index);
  }
}

// The causal join of one cell (Almeida, Shoker, Baquero 2018, section 7.2): what both hold stays;
// what one holds stays unless the other has seen its dot and holds it no more.
void DeltaJoiner::join_cell(NodeIndex index, DecodedCell& cell, Joining& joining) {
  const std::vector<Sequence>& ours = joining.ours;
  const std::vector<Sequence>& theirs = joining.theirs;
  WriteIndex::NewItems& items = joining.items;
  Cells::Change change(cells_, index);
  const auto we_saw = [&](ReplicaIndex r, Sequence s) { return s <= ours[r]; };
  const auto they_saw = [&](ReplicaIndex r, Sequence s) { return s <= theirs[r]; };
  if (is_counter(tree_.node(index).type)) {
    CounterEntries& mine = std::get<CounterEntries>(tree_.node(index).cell);
    for (std::size_t i = mine.size(); i-- > 0;) {
      const CounterEntry& e = mine[i];
      const bool theirs_too =
          std::any_of(cell.counters.begin(), cell.counters.end(),
                      [&](const CounterEntry& t) { return t.replica == e.replica; });
      if (rebase_ && !theirs_too && !they_saw(e.replica, e.sequence) && e.live() &&
          they_saw(e.replica, e.base_sequence + 1)) {
        rebase_->stale_parts.push_back({tree_.path_of(index), writers_.id(e.replica)});
      }
      if (theirs_too || !they_saw(e.replica, e.sequence)) continue;
      ++writers_[e.replica].stale;  // they forgot it: a reset took it away, and was stable
      mine.erase(mine.begin() + static_cast<std::ptrdiff_t>(i));
    }
    for (const CounterEntry& t : cell.counters) {
      const auto held = std::find_if(mine.begin(), mine.end(),
                                     [&](const CounterEntry& e) { return e.replica == t.replica; });
      const bool mine_too = held != mine.end();
      const bool forgotten = !mine_too && we_saw(t.replica, t.sequence);
      if (forgotten) continue;  // we forgot it
      // (A later part that we should have seen comes from nobody honest; it is indexed like
      // others.)
      if (!we_saw(t.replica, t.sequence) || (mine_too && t.sequence > held->sequence)) {
        items.push_back({t.replica, {t.sequence, tree_.ref(index)}});
        cells_.subsume_touches(index, t.replica);
      }
      cells_.merge_counter(index, t);
      if (!t.live()) cells_.remember_for_prune(index);
    }
    cells_.check_balance(index);
  } else {
    cells_.erase_entries(index, [&](LocalDot d) {
      return they_saw(d.replica, d.sequence) &&
             std::none_of(cell.entries.begin(), cell.entries.end(),
                          [&](const Entry& t) { return t.dot() == d; });
    });
    const bool remove_wins = tree_.removal_wins(tree_.node(index));
    const std::size_t kept = std::get<Entries>(tree_.node(index).cell).size();
    for (Entry& t : cell.entries) {
      if (we_saw(t.replica, t.sequence)) {
        continue;
      }
      items.push_back({t.replica, {t.sequence, tree_.ref(index)}});
      cells_.subsume_touches(index, t.replica);
      if (remove_wins && !t.value.as_bool()) cells_.remember_for_prune(index);
      std::get<Entries>(tree_.node(index).cell).push_back(std::move(t));
      cells_.check_request(index);
    }
    if (std::get<Entries>(tree_.node(index).cell).size() > std::max<std::size_t>(kept, 1)) {
      cells_.merges.note_rivalry(index);
    }
    if (joining.complete && adopts(tree_.node(index), cell.sequence, joining)) {
      adopt_sequence(index, cell.sequence, joining);
    } else if (!cell.sequence.pieces.empty() || !cell.sequence.removals.empty()) {
      join_sequence(store_, index, cell.sequence, ours, items);
    }
    SubtreeRemover(store_).pin_for_removals_above(index, removed_beyond(cell.sequence, ours));
    if (joining.complete) {
      remove_untold(index, cell.sequence, theirs);
    } else if (!joining.unbased.empty()) {
      remove_untold(index, cell.sequence, joining.unbased);
    }
  }
  for (const LocalDot& touch : cell.touches) {
    if (we_saw(touch.replica, touch.sequence)) continue;
    items.push_back({touch.replica, {touch.sequence, tree_.ref(index)}});
    cells_.add_touch(index, touch);
  }
  tree_.doom(index);
}

// What somebody who knows nothing of these cells has seen of them is gone.
void DeltaJoiner::join_absent(const Delta& delta, Joining& joining) {
  std::vector<NodeRef>& told = joining.told;
  std::sort(told.begin(), told.end());
  std::vector<NodeIndex> judged;
  if (delta.scope == Delta::Scope::cells) {
    judged = tree_.nodes_at(delta.judged);
  } else if (delta.scope == Delta::Scope::since) {
    const auto judge = [&](NodeIndex index) { judged.push_back(index); };
    for (const NodeRef& root : joining.removed) {
      if (const NodeIndex index = tree_.resolve(root); index != no_node) judge(index);
    }
    for (std::size_t i = 0; i < judged.size();) tree_.for_each_child(judged[i++], judge);
    std::erase(judged, NodeTree::root);
  } else {
    tree_.for_each([&](NodeIndex index) {
      if (index != NodeTree::root) judged.push_back(index);
    });
  }
  std::vector<NodeRef> absent;
  for (const NodeIndex index : judged) {
    if (!std::binary_search(told.begin(), told.end(), tree_.ref(index)))
      absent.push_back(tree_.ref(index));
  }
  DecodedCell nothing;
  for (const NodeRef& at : absent) {
    // A list's element takes along what is below it.
    if (const NodeIndex index = tree_.resolve(at); index != no_node) {
      join_cell(index, nothing, joining);
    }
  }
}

// Removes the elements that were seen there and do not live there: of their removal nothing may be
// left that tells of it.
void DeltaJoiner::remove_untold(NodeIndex index, const DecodedSequence& decoded,
                                const std::vector<Sequence>& theirs) {
  std::vector<ElementRange> alive;
  for (const DecodedSequence::Piece& piece : decoded.pieces) {
    if (is_living_element(piece)) alive.push_back({piece.id, piece.count});
  }
  remove_unlisted(index, std::move(alive), theirs);
}

bool DeltaJoiner::adopts(const Node& node, const DecodedSequence& decoded,
                         const Joining& joining) const {
  const std::vector<Sequence>& theirs = joining.theirs;
  if (!has_element_within(node, theirs)) return false;
  if (rebase_ == nullptr) return is_superseded(node, decoded, joining.ours, theirs);
  // Unsent elements keep their origins if they can, because other replicas may have them too.
  return !has_element_beyond(node, theirs) ||
         may_lack_origins(decoded, rebase_->removed_min, node, theirs);
}

void DeltaJoiner::adopt_sequence(NodeIndex index, DecodedSequence& decoded, Joining& joining) {
  std::vector<ElementRange> alive;
  std::vector<std::pair<ReplicaIndex, SequenceRemoval>> unsent;
  std::vector<ElementPin> pins;
  DecodedSequence late = late_elements(decoded, tree_.node(index), joining.theirs);
  with_existing_sequence(tree_.node(index), [&](const auto& sequence) {
    sequence.for_each_piece([&](const auto& piece) {
      if (is_living_element(piece)) alive.push_back({piece.id, piece.count});
    });
    sequence.removals().for_each_since(
        joining.theirs, [&](ReplicaIndex by, const auto& note) { unsent.emplace_back(by, note); });
    pins = sequence.removals().pins();
    cells_.hash -= sequence.hash(cells_.context_of(index));
  });
  if (Segments* segments = Segments::of(tree_.node(index))) {
    for (std::string& key : segments->dissolve()) cells_.note_deleted(std::move(key));
  }
  tree_.node(index).extra->list.reset();
  tree_.node(index).extra->text.reset();
  store_.memos.begin_anew(index);

  join_sequence(store_, index, decoded, std::vector<Sequence>(joining.ours.size(), 0),
                joining.items);
  if (!late.pieces.empty()) join_sequence(store_, index, late, joining.theirs, joining.items);
  with_sequence(tree_.node(index), [&](auto& sequence) {
    for (const auto& [by, note] : unsent) sequence.removals().note(by, note);
    for (const ElementPin& pin : pins) sequence.removals().pin(pin);
  });
  cells_.remember_for_prune(index);
  remove_unlisted(index, std::move(alive), joining.ours);
  tree_.for_each_child(index, [&](NodeIndex child) {
    if (cells_.is_orphan(child)) cells_.drop(child);
  });
}

// Removes the elements that `seen` includes and that are not among `alive`.
void DeltaJoiner::remove_unlisted(NodeIndex index, std::vector<ElementRange> alive,
                                  const std::vector<Sequence>& seen) {
  std::sort(alive.begin(), alive.end(),
            [](const ElementRange& a, const ElementRange& b) { return a.id < b.id; });
  std::vector<ElementRange> gone;
  with_existing_sequence(tree_.node(index), [&](const auto& sequence) {
    sequence.for_each_resident_piece([&](const auto& piece) {
      if (!is_living_element(piece)) return;
      const ReplicaIndex replica = piece.id.replica;
      Sequence from = piece.id.sequence;
      const Sequence end = std::min(from + piece.count, seen[replica] + 1);
      auto next = std::partition_point(alive.begin(), alive.end(), [&](const ElementRange& range) {
        return range.id.replica < replica ||
               (range.id.replica == replica && range.id.sequence + range.count <= from);
      });
      while (from < end) {
        const bool more = next != alive.end() && next->id.replica == replica;
        const Sequence until = more ? std::min(end, next->id.sequence) : end;
        if (from < until) gone.push_back({{replica, from}, until - from});
        from = more ? next->id.sequence + next->count : end;
        if (more) ++next;
      }
    });
  });
  if (gone.empty()) return;
  cells_.remember_for_prune(index);
  for (const ElementRange& range : gone) cells_.remove_elements(index, range.id, range.count);
  SubtreeRemover(store_).pin_for_removals_above(index, gone);
}

}  // namespace rejoin
