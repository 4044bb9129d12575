#include "state/merge_notes.h"

#include "nodes/scores.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin {
namespace {

// They must fit into one transaction.
constexpr std::size_t orphan_bytes_max = limits::value_bytes_max;
constexpr std::size_t bytes_per_orphan = 256;

bool marks_existence(Type type) { return is_container(type) && type != Type::bounded_counter; }

Value amount_added(const NodeTree& tree, NodeIndex counter, std::int64_t total, std::int64_t base) {
  if (is_scored_member(tree, counter)) return score_difference(total, base);
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(total) -
                                   static_cast<std::uint64_t>(base));
}

}  // namespace

void for_each_write(const NodeTree& tree, NodeIndex cell,
                    FunctionRef<void(LocalDot, const Value&)> visit) {
  const Node& node = tree.node(cell);
  if (const auto* shares = std::get_if<CounterEntries>(&node.cell)) {
    for (const CounterEntry& share : *shares) {
      if (!share.live()) continue;
      visit({share.replica, share.sequence}, amount_added(tree, cell, share.total, share.base));
    }
  } else if (!marks_existence(node.type)) {
    for (const Entry& entry : std::get<Entries>(node.cell)) visit(entry.dot(), entry.value);
  }
  with_existing_sequence(node, [&](const auto& sequence) {
    sequence.for_each_resident_piece([&](const auto& piece) {
      if (!piece.live) return;
      if constexpr (requires { piece.content[0].is_null(); }) {
        for (std::size_t i = 0; i < piece.content.size(); ++i) {
          const ElementId element = sequence.element_at(piece.id.plus(i));
          visit({element.replica, element.sequence}, piece.content[i]);
        }
      } else {
        visit({piece.id.replica, piece.id.sequence + piece.count - 1}, Value(piece.content));
      }
    });
  });
}

void MergeNotes::note_rivalry(NodeIndex cell) {
  if (is_enabled) rivalries_.insert(tree_.ref(cell));
}

void MergeNotes::note_dropped(NodeIndex cell) {
  if (was_seen_ == nullptr) return;
  for_each_write(tree_, cell, [&](LocalDot write, const Value& value) {
    if (!(*was_seen_)(write)) add_orphan(cell, write, value);
  });
}

void MergeNotes::note_orphaned(NodeIndex cell, const Effect& effect, ReplicaIndex writer) {
  if (!is_enabled) return;
  const LocalDot first{writer, effect.first};
  if (effect.kind == EffectKind::put && !marks_existence(effect.type)) {
    add_orphan(cell, first, effect.value);
  } else if (effect.kind == EffectKind::counter_add) {
    add_orphan(cell, first, amount_added(tree_, cell, effect.total, effect.base));
  } else if (effect.kind == EffectKind::text_insert) {
    add_orphan(cell, first, Value(effect.text));
  } else if (effect.kind == EffectKind::list_insert) {
    for (std::size_t i = 0; i < effect.values.size(); ++i) {
      add_orphan(cell, {writer, effect.first + i}, effect.values[i]);
    }
  }
}

void MergeNotes::add_orphan(NodeIndex cell, LocalDot write, const Value& value) {
  const std::size_t bytes = bytes_per_orphan + value.contents().size();
  Path path = tree_.path_of(cell);
  if (is_hidden(path.steps()) || orphan_bytes_ + bytes > orphan_bytes_max) return;
  orphan_bytes_ += bytes;
  if (is_counter(path.type())) write.sequence = 0;
  orphans_[std::move(path)][writers_.to_dot(write)] = value;
}

}  // namespace rejoin
