// What this replica writes to lists, logs and texts. Successive edits wait for each other, and
// become one effect of the event.
#include <algorithm>
#include <type_traits>
#include <utility>
#include <vector>

#include "cells/element_key.h"
#include "rejoin/crdt/codec.h"
#include "writes/local_writes.h"
#include "writes/open_event.h"

namespace rejoin {

namespace {
constexpr std::size_t waiting_content_max = std::size_t{1} << 20;
}  // namespace

void LocalWrites::close_sequence_effect() {
  OpenEvent::SequenceEffect& open = event_->open;
  if (open.node == no_node) return;
  ++event_->writes;
  Writer out(event_->effects);
  out.u8(static_cast<std::uint8_t>(open.kind));
  encode_path(open.node, out);
  if (open.kind == EffectKind::sequence_remove) {
    out.varint(open.removals.size());
    for (const SequenceRemoval& removal : open.removals) {
      encode_dot({removal.target.replica, removal.target.sequence}, out);
      out.varint(removal.count << 1 | (removal.descending ? 1 : 0));
    }
  } else {
    encode_origins(open.left, open.right, out);
    out.varint(open.kind == EffectKind::list_insert ? open.count : open.content.size());
    out.raw(open.content);
  }
  open.clear();
}

Sequence LocalWrites::take_sequence_dots(NodeIndex index, std::size_t count) {
  KnownWriter& writer = writers_[writers_.own()];
  const Sequence first = writer.clock + 1;
  writer.clock += count;
  written_.append(writers_.own(), writer.clock, index);
  cells_.save_cell(index);
  return first;
}

template <class Buffer>
void LocalWrites::sequence_insert(NodeIndex index, std::size_t at, std::size_t count,
                                  typename Sequenced<Buffer>::Slice content) {
  constexpr bool text = std::is_same_v<Buffer, std::string>;
  constexpr EffectKind kind = text ? EffectKind::text_insert : EffectKind::list_insert;
  Sequenced<Buffer>& sequence = sequence_of<Buffer>(tree_.node(index));
  const ElementId id{writers_.own(), take_sequence_dots(index, count)};
  const auto gap =
      tree_.node(index).type == Type::log ? sequence.gap_at_end() : sequence.gap_at(at);
  OpenEvent::SequenceEffect& open = event_->open;
  const bool goes_on = open.node == index && open.kind == kind && open.next == id &&
                       gap.left == ElementId{writers_.own(), id.sequence - 1} &&
                       gap.right == open.right;
  if (!goes_on) {
    close_sequence_effect();
    open.node = index;
    open.kind = kind;
    open.left = gap.left;
    open.right = gap.right;
    open.count = 0;
  }
  open.next = id.plus(count);
  open.count += count;
  if constexpr (text) {
    open.content.append(content);
  } else {
    Writer out(open.content);
    for (const Value& value : content) value.encode(out);
  }
  undo_.sequence(index).note_insertion(id, count);
  Cells::SequenceChange change(cells_, index);
  cells_.hash += sequence.insert(cells_.context_of(index), gap, id, count, content);
}

// An edit that waits must not fail later. Earlier ones are done first, because they shift indexes.
void LocalWrites::load_for_edit(NodeIndex index, std::size_t at, std::size_t removed) {
  const Node& node = tree_.node(index);
  with_existing_sequence(node, [&](auto& sequence) {
    if (!sequence.is_partial()) return;
    settle();
    if (removed > 0) {
      sequence.for_each_live(at, removed, [](const auto&) {});
    } else {
      node.type == Type::log ? sequence.gap_at_end() : sequence.gap_at(at);
    }
  });
}

template <class Buffer, class Edit>
void LocalWrites::let_wait(NodeIndex index, Edit edit) {
  Hunks<Buffer>& waiting = event_->waiting<Buffer>();
  if (waiting_at_.index != index || !edit(waiting)) {
    settle();
    waiting_at_ = tree_.ref(index);
    waiting_size_ = sequence_length(index);
    waiting_bytes_ = 0;
    (void)edit(waiting);
  }
  // Limits are checked when the first of them comes.
  if (waiting.content_size() > waiting_content_max) settle();
}

void LocalWrites::list_insert(NodeIndex index, std::size_t at, std::span<const Value> values) {
  honour_claim(index);
  load_for_edit(index, at, 0);
  let_wait<std::vector<Value>>(
      index, [&](auto& edits) { return edits.insert(at, values.size(), values); });
  waiting_size_ += values.size();
  waiting_bytes_ += encoded_bytes_max(values);
}

bool LocalWrites::list_move(NodeIndex index, std::size_t from, std::size_t to) {
  honour_claim(index);
  settle();
  ListSequence& list = sequence_of<std::vector<Value>>(tree_.node(index));
  ListSequence::Holder holder;
  list.for_each_live(from, 1, [&](const ListSequence::Piece& piece) {
    holder.element = list.element_at(piece.id);
  });
  const std::uint64_t time = event_->options.time.value;
  holder.stamp = list.next_stamp(holder.element, time);
  if (holder.stamp < time) return false;
  const auto gap = list.gap_at(from < to ? to + 1 : to);
  const ElementId id{writers_.own(), begin_write(EffectKind::list_move, index)};
  cells_.save_cell(index);
  cells_.remember_for_prune(index);
  Writer out(event_->effects);
  encode_origins(gap.left, gap.right, out);
  encode_dot({holder.element.replica, holder.element.sequence}, out);
  out.varint(holder.stamp - time);
  SequenceUndo& undo = undo_.sequence(index);
  undo.note_insertion(id, 1);
  Cells::SequenceChange change(cells_, index);
  ListSequence::Piece piece;
  piece.id = id;
  piece.left = gap.left;
  piece.right = gap.right;
  cells_.hash += list.move(cells_.context_of(index), piece, holder,
                           [&](const ListSequence::Piece& gone) { undo.note_removal(gone); });
  return true;
}

NodeIndex LocalWrites::list_insert_place(NodeIndex index, std::size_t at) {
  honour_claim(index);
  const Dot element = next_dot();
  const Value none;
  list_insert(index, at, {&none, 1});
  settle();
  return element_map(index, element);
}

NodeIndex LocalWrites::element_map(NodeIndex list, const Dot& element) {
  return tree_.find_or_create_child(list, Type::map, element_key(element));
}

NodeIndex LocalWrites::list_in_element(NodeIndex map) {
  return tree_.find_or_create_child(map, Type::list, Value(""));
}

void LocalWrites::text_insert(NodeIndex index, std::size_t at, std::string_view text,
                              std::size_t count) {
  honour_claim(index);
  if (is_marked(index) && event_->texts.removed() > 0) settle();
  load_for_edit(index, at, 0);
  let_wait<std::string>(index, [&](auto& edits) { return edits.insert(at, count, text); });
  waiting_size_ += count;
}

bool LocalWrites::type_on(NodeRef text, std::size_t at, char ascii) {
  if (!edits_wait_at(text)) return false;
  if (is_marked(text.index) && event_->texts.removed() > 0) return false;
  Hunks<std::string>& waiting = event_->texts;
  if (waiting.content_size() == waiting_content_max || !waiting.type_on(at, ascii)) return false;
  ++waiting_size_;
  return true;
}

void LocalWrites::sequence_remove(NodeIndex index, std::size_t at, std::size_t count) {
  honour_claim(index);
  if (is_marked(index) && event_->texts.inserted() > 0) settle();
  load_for_edit(index, at, count);
  const auto remove = [&](auto& edits) { return edits.remove(at, count); };
  if (tree_.node(index).type == Type::text) {
    let_wait<std::string>(index, remove);
  } else {
    let_wait<std::vector<Value>>(index, remove);
  }
  waiting_size_ -= count;
  // Whoever holds on to a map that goes with its element is to hear of it at once.
  if (tree_.node(index).type == Type::list && tree_.node(index).first_child != no_node) settle();
}

template <class Buffer>
void LocalWrites::do_edits(NodeIndex index, Hunks<Buffer>& edits) {
  std::size_t longer = 0;
  for (const auto& hunk : edits.hunks()) {
    // Modulo 2^64, since edits may shorten as well.
    const std::size_t at = hunk.base + longer;
    if (hunk.inserted > 0) sequence_insert<Buffer>(index, at, hunk.inserted, hunk.content);
    if (hunk.removed > 0) do_sequence_remove(index, at + hunk.inserted, hunk.removed);
    longer += hunk.inserted - hunk.removed;
  }
  edits.clear();
}

void LocalWrites::do_waiting_edits() {
  const NodeIndex index = waiting_at_.index;
  waiting_at_ = {};
  if (tree_.node(index).type == Type::text) {
    do_edits(index, event_->texts);
  } else {
    do_edits(index, event_->values);
  }
}

std::size_t LocalWrites::sequence_size(NodeIndex index) const {
  return waiting_at_.index == index ? waiting_size_ : sequence_length(index);
}

std::size_t LocalWrites::sequence_length(NodeIndex index) const {
  std::size_t length = 0;
  with_existing_sequence(tree_.node(index),
                         [&](const auto& sequence) { length = sequence.live_count(); });
  return length;
}

void LocalWrites::do_sequence_remove(NodeIndex index, std::size_t at, std::size_t count) {
  Sequence by = take_sequence_dots(index, count);
  OpenEvent::SequenceEffect& open = event_->open;
  if (open.node != index || open.kind != EffectKind::sequence_remove) {
    close_sequence_effect();
    open.node = index;
    open.kind = EffectKind::sequence_remove;
  }
  SequenceUndo& undo = undo_.sequence(index);
  cells_.remember_for_prune(index);
  Cells::SequenceChange change(cells_, index);
  with_sequence(tree_.node(index), [&](auto& sequence) {
    const auto note = [&](ElementId id, std::uint64_t n) {
      const SequenceRemoval removal{by, id, n, false};
      by += n;
      sequence.removals().note(writers_.own(), removal);
      if (open.removals.empty() || !extend(open.removals.back(), removal)) {
        open.removals.push_back(removal);
      }
    };
    if constexpr (std::is_same_v<decltype(sequence), ListSequence&>) {
      if (sequence.has_moves() || tree_.node(index).first_child != no_node) {
        // By their names, since what is seen at an index may be elsewhere, and have a map.
        std::vector<ElementRange> elements;
        sequence.for_each_live(at, count, [&](const auto& piece) {
          if (!piece.holder) return elements.push_back({piece.id, piece.count});
          for (std::uint64_t i = 0; i < piece.count; ++i) {
            elements.push_back({sequence.element_at(piece.id.plus(i)), 1});
          }
        });
        for (const ElementRange& range : elements) {
          note(range.id, range.count);
          cells_.remove_elements(index, range.id, range.count);
        }
        return;
      }
    }
    cells_.hash += sequence.remove(cells_.context_of(index), at, count, [&](const auto& piece) {
      undo.note_removal(piece);
      note(piece.id, piece.count);
    });
  });
}

}  // namespace rejoin
