#include "document/event_applier.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <map>
#include <string>
#include <type_traits>
#include <utility>

#include "cells/element_key.h"
#include "rejoin/crdt/assert.h"
#include "state/subtree_remover.h"

namespace rejoin {

struct EventApplier::Context {
  const Event& event;
  ReplicaIndex writer;
  std::vector<ReplicaIndex> replicas;  // none where it is not known here
  const Rename* first = nullptr;       // what elements are called, where not as in the event

  LocalDot dot(EventDot d) const {
    return {d.replica == 0 ? writer : replicas[d.replica - 1], d.sequence};
  }
};

Result<Applied> EventApplier::apply(const Event& event) {
  REJOIN_ASSERT(!store_.undo.is_open());
  if (event.is_redacted()) {
    return make_error(ErrorCode::malformed,
                      "event " + event.id().to_string() +
                          " cannot be applied because some of its content was erased");
  }
  const ReplicaIndex known = writers_.find(event.writer());
  const Sequence have =
      known == Writers::none ? writers_.retired().get(event.writer()) : writers_[known].clock;
  if (event.last() <= have) return Applied::duplicate;
  if (event.first() > have + 1) return Applied::missing;
  if (event.first() <= have) {
    return make_error(ErrorCode::malformed, "event " + event.id().to_string() +
                                                " overlaps writes that were already applied");
  }
  const bool ready = writers_.includes(event.dependencies());
  if (!ready) return Applied::missing;

  if (store_.has_evicted()) {
    if (Status loaded = catch_load_error([&] { load_targets(event); }); !loaded.ok()) {
      cells_.sweep();
      return std::move(loaded).error();
    }
  }
  const SegmentCache::Scope preloaded(store_.segment_cache(), SegmentCache::Mode::preloaded);
  apply_effects(event, {}, [](const Effect&) { return true; });
  for (const auto& [id, sequence] : event.dependencies()) {
    const ReplicaIndex replica = writers_.find(id);
    if (replica == Writers::none || id == event.writer()) continue;
    writers_[replica].depended_on = std::max(writers_[replica].depended_on, sequence);
  }
  return Applied::applied;
}

void EventApplier::load_targets(const Event& event) {
  EventEffects effects(event);
  std::vector<NodeIndex> path{NodeTree::root};
  std::map<NodeIndex, Rehearsal> rehearsals;
  for (Effect effect; effects.next(effect);) {
    path.resize(effect.shared + 1);
    for (const Step& step : effect.steps) {
      path.push_back(tree_.find_or_create_child(path.back(), step.type, step.key));
      (void)cells_.is_orphan(path.back());  // loads the element
    }
    const NodeIndex index = path.back();
    if (effect.kind == EffectKind::remove_subtree) {
      Clock clock;
      for (const EventDot& dot : effect.dots) {
        if (dot.sequence == 0) continue;
        clock.advance(
            {dot.replica == 0 ? event.writer() : event.replicas_[dot.replica - 1], dot.sequence});
      }
      store_.pager->load_for_removal(index, writers_.dense(clock));
    } else if (has_stubs(tree_.node(index))) {
      load_elements(event, effect, index, rehearsals[index]);
    }
  }
}

void EventApplier::load_elements(const Event& event, const Effect& effect, NodeIndex index,
                                 Rehearsal& rehearsal) {
  const ReplicaIndex writer = writers_.intern(event.writer());
  const auto id = [&](EventDot dot) -> ElementId {
    if (dot.sequence == 0) return {};
    return {dot.replica == 0 ? writer : writers_.find(event.replicas_[dot.replica - 1]),
            dot.sequence};
  };
  const Node& node = tree_.node(index);
  const bool is_move = effect.kind == EffectKind::list_move;
  if (is_move || effect.kind == EffectKind::list_insert || effect.kind == EffectKind::text_insert) {
    rehearsal.insert(node, cells_.context_of(index), {{writer, effect.first}, effect.count},
                     id(effect.left), id(effect.right));
  }
  with_existing_sequence(node, [&](const auto& sequence) {
    if (is_move) sequence.load_elements({id(effect.element), 1});
    if (effect.kind != EffectKind::sequence_remove) return;
    for (const Effect::Range& range : effect.ranges) {
      const SequenceRemoval removal{0, id(range.target), range.count, range.descending};
      sequence.load_elements({removal.first(), range.count});
    }
  });
}

void EventApplier::replay(const Event& event, std::span<const Path> places) {
  REJOIN_ASSERT(!store_.undo.is_open());
  if (places.empty()) return;
  apply_effects(event, places,
                [](const Effect& effect) { return effect.kind != EffectKind::destroyed; });
}

void EventApplier::replay_elements(const Event& event, std::span<const Path> places,
                                   bool with_moves, Rename first) {
  const auto is_wanted = [&](const Effect& effect) {
    return effect.kind == EffectKind::list_insert || effect.kind == EffectKind::text_insert ||
           (with_moves && effect.kind == EffectKind::list_move);
  };
  apply_effects(event, places, is_wanted, &first);
}

template <class IsWanted>
void EventApplier::apply_effects(const Event& event, std::span<const Path> places,
                                 IsWanted is_wanted, const Rename* first) {
  Context context{event, writers_.intern(event.writer()), {}, first};
  context.replicas.reserve(event.replicas_.size());
  for (const ReplicaId& id : event.replicas_) context.replicas.push_back(writers_.find(id));

  EffectReader effects(std::string_view(event.bytes_).substr(event.effects_at_),
                       event.replicas_.size(), event.first(), event.last(), event.is_redacted());
  Effect effect;
  std::vector<Step> steps;
  boost::container::small_vector<NodeIndex, 8> path;
  while (effects.next(effect)) {
    if (!places.empty()) {
      steps.resize(effect.shared);
      steps.insert(steps.end(), effect.steps.begin(), effect.steps.end());
      if (!is_wanted(effect) || !are_near(places, steps)) continue;
      effect.shared = 0;
      effect.steps.assign(steps.begin(), steps.end());
      for (std::size_t i = 1; first != nullptr && i < steps.size(); ++i) {
        if (steps[i - 1].type != Type::list) continue;
        effect.steps[i].key = element_key((*first)(element_of_key(steps[i].key)));
      }
    }
    path.resize(effect.shared);
    for (const Step& step : effect.steps) {
      path.push_back(tree_.find_or_create_child(path.empty() ? NodeTree::root : path.back(),
                                                step.type, step.key));
    }
    const NodeIndex index = path.empty() ? NodeTree::root : path.back();
    if (std::any_of(path.begin(), path.end(), [&](NodeIndex i) { return cells_.is_orphan(i); })) {
      cells_.merges.note_orphaned(index, effect, context.writer);
      continue;
    }
    if (tree_.had_shared_names()) {
      for (const NodeIndex node : path) cells_.merges.note_path(node);
    }
    apply_effect(effect, index, context);
    store_.written.append(context.writer, effect.first + effect.count - 1, index);
    store_.written.compact_if_stale(context.writer);
  }
  REJOIN_ASSERT(effects.ok());  // Event::decode has read them all once
  writers_.advance(context.writer, event.last());
  cells_.sweep();
}

Sequence EventApplier::known_before(const Effect& effect, ReplicaIndex replica,
                                    const Context& context) const {
  if (replica == Writers::none) return 0;
  return replica == context.writer ? effect.first - 1 : writers_[replica].clock;
}

void EventApplier::apply_effect(const Effect& effect, NodeIndex index, Context& context) {
  const LocalDot dot{context.writer, effect.first};
  const auto id = [&](EventDot d) {
    const LocalDot local = context.dot(d);
    const bool is_named =
        context.first == nullptr || local.replica == Writers::none || d.sequence == 0;
    return is_named ? ElementId{local.replica, local.sequence}
                    : writers_.to_element((*context.first)(writers_.to_dot(local)));
  };
  switch (effect.kind) {
    case EffectKind::put:
      apply_put(index, effect, context);
      return;
    case EffectKind::remove: {
      Cells::Change change(cells_, index);
      cells_.erase_entries(index, [&](LocalDot d) {
        return std::any_of(effect.dots.begin(), effect.dots.end(),
                           [&](const EventDot& e) { return context.dot(e) == d; });
      });
      cells_.add_touch(index, dot);
      return;
    }
    case EffectKind::remove_subtree: {
      Clock clock;
      for (const EventDot& d : effect.dots) {
        // Nobody honest has seen more than what came before.
        const LocalDot local = context.dot(d);
        const Sequence seen = std::min(d.sequence, known_before(effect, local.replica, context));
        if (seen > 0) clock.set(writers_.id(local.replica), seen);
      }
      // What the clock includes is gone before an element is dropped.
      const auto was_seen = [](LocalDot) { return false; };
      const MergeNotes::Removal noting(cells_.merges, was_seen);
      SubtreeRemover(store_).remove({dot, index, std::move(clock), effect.keep_self});
      return;
    }
    case EffectKind::counter_add: {
      Cells::Change change(cells_, index);
      cells_.merge_counter(index, CounterEntry{effect.first, context.writer, effect.total,
                                               effect.base_sequence, effect.base});
      cells_.check_balance(index);
      cells_.subsume_touches(index, context.writer);
      return;
    }
    case EffectKind::counter_reset: {
      Cells::Change change(cells_, index);
      for (const Effect::Reset& reset : effect.resets) {
        cells_.reset_counter(index, context.dot(reset.dot), reset.total);
      }
      cells_.add_touch(index, dot);
      return;
    }
    case EffectKind::list_insert:
    case EffectKind::text_insert: {
      Cells::SequenceChange change(cells_, index);
      with_sequence(tree_.node(index), [&](auto& sequence) {
        typename std::remove_cvref_t<decltype(sequence)>::Piece piece;
        piece.id = {context.writer, effect.first};
        piece.count = effect.count;
        piece.left = id(effect.left);
        piece.right = id(effect.right);
        if constexpr (requires { piece.content = effect.text; }) {
          piece.content = effect.text;
        } else {
          piece.content = effect.values;
        }
        cells_.hash += sequence.integrate(cells_.context_of(index), piece);
      });
      return;
    }
    case EffectKind::list_move: {
      cells_.remember_for_prune(index);
      Cells::SequenceChange change(cells_, index);
      ListSequence::Piece piece;
      piece.id = {context.writer, effect.first};
      piece.left = id(effect.left);
      piece.right = id(effect.right);
      const std::uint64_t time = context.event.time().value;
      // At most the last time.
      const std::uint64_t stamp = time + std::min(effect.later, ~time);
      cells_.hash += sequence_of<std::vector<Value>>(tree_.node(index))
                         .move(cells_.context_of(index), piece, {id(effect.element), stamp},
                               [](const auto&) {});
      return;
    }
    case EffectKind::sequence_remove: {
      cells_.remember_for_prune(index);
      Cells::SequenceChange change(cells_, index);
      const auto was_seen = [&](LocalDot write) {
        return write.replica == context.writer ||
               context.event.dependencies().includes(writers_.to_dot(write));
      };
      const MergeNotes::Removal noting(cells_.merges, was_seen);
      Sequence by = effect.first;
      for (const Effect::Range& range : effect.ranges) {
        const LocalDot target = context.dot(range.target);
        const SequenceRemoval removal{
            by, {target.replica, target.sequence}, range.count, range.descending};
        by += range.count;
        // Nobody honest removes what is not here.
        if (removal.first().sequence + (range.count - 1) >
            known_before(effect, target.replica, context)) {
          continue;
        }
        with_sequence(tree_.node(index),
                      [&](auto& sequence) { sequence.removals().note(context.writer, removal); });
        cells_.remove_elements(index, removal.first(), range.count);
      }
      return;
    }
    case EffectKind::destroyed:
      return;
  }
}

void EventApplier::apply_put(NodeIndex index, const Effect& effect, Context& context) {
  Cells::Change change(cells_, index);
  // Who saw a write saw all earlier ones of its writer. (They are not named where they are
  // forgotten.)
  cells_.erase_entries(index, [&](LocalDot d) {
    return std::any_of(effect.dots.begin(), effect.dots.end(), [&](const EventDot& e) {
      const LocalDot named = context.dot(e);
      return named.replica == d.replica && named.sequence >= d.sequence;
    });
  });
  Node& n = tree_.node(index);
  std::get<Entries>(n.cell).push_back(
      Entry{effect.first, context.writer, context.event.time(), effect.value});
  if (std::get<Entries>(n.cell).size() > 1) cells_.merges.note_rivalry(index);
  cells_.subsume_touches(index, context.writer);
  if (tree_.removal_wins(n) && !effect.value.as_bool()) cells_.remember_for_prune(index);
  cells_.check_request(index);
}

}  // namespace rejoin
