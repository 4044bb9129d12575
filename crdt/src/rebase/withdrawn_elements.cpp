#include "rebase/withdrawn_elements.h"

#include <optional>
#include <ranges>
#include <utility>

#include "cells/element_key.h"
#include "cells/mark_codec.h"
#include "expiry/copy.h"
#include "rebase/reinsertions.h"

namespace rejoin {
namespace {

Path scratch_path_of(const Dot& element) { return Path().map(element.full_name()); }

Dot later_dot(const Dot& first, std::size_t offset) {
  return {first.replica, first.sequence + offset};
}

struct ElementPlace {
  std::size_t live_before = 0;
  bool live = false;
};

std::optional<ElementPlace> place_of_element(Store& store, NodeIndex sequence, const Dot& element) {
  store.writes.settle();
  std::optional<ElementPlace> place;
  with_existing_sequence(store.tree.node(sequence), [&](const auto& elements) {
    if (const auto standing = elements.standing(store.writers.to_element(element))) {
      place = ElementPlace{standing->live_before, standing->live};
    }
  });
  return place;
}

}  // namespace

Status remove_element(Store& store, NodeIndex sequence, const Dot& element) {
  const std::optional<ElementPlace> place = place_of_element(store, sequence, element);
  if (!place || !place->live) return {};
  if (Status fits = store.writes.check_writable(sequence); !fits) return fits;
  store.writes.sequence_remove(sequence, place->live_before, 1);
  return {};
}

template <class Elements>
void WithdrawnElements::read(const Store& store, const Elements& elements,
                             const std::vector<Sequence>& known) {
  const auto is_known = [&](ElementId id) { return id.sequence <= known[id.replica]; };
  const auto add = [&](Run::Kind kind, ElementId element, const auto& piece) {
    Run& run = runs_.emplace_back(
        Run{kind, store.writers.to_dot({element.replica, element.sequence}), piece.count});
    if (kind != Run::Kind::inserted) return;
    if constexpr (std::is_same_v<Elements, TextSequence>) {
      run.text = piece.content;
    } else {
      run.values.assign(piece.content.begin(), piece.content.end());
    }
  };
  elements.for_each_live(0, elements.live_count(), [&](auto piece) {
    for (;;) {
      // A holder stands for one element. Another piece may be known in part.
      std::uint64_t count = piece.holder ? 1 : piece.count;
      if (is_known(piece.id)) {
        count = std::min(count, known[piece.id.replica] - piece.id.sequence + 1);
      }
      const ElementId element = elements.element_at(piece.id);
      const Run::Kind unsent = is_known(element) ? Run::Kind::moved : Run::Kind::inserted;
      add(is_known(piece.id) ? Run::Kind::known : unsent, element,
          Elements::first_of(piece, count));
      if (count == piece.count) return;
      piece = Elements::rest_of(piece, count);
    }
  });
}

Status WithdrawnElements::withdraw(Store& store, NodeIndex sequence,
                                   const std::vector<Sequence>& known, Store& scratch) {
  store.writes.settle();
  path_ = store.tree.path_of(sequence);
  with_existing_sequence(store.tree.node(sequence),
                         [&](const auto& elements) { read(store, elements, known); });
  std::size_t at = 0;
  for (const Run& run : runs_) {
    if (run.kind != Run::Kind::inserted) {
      at += run.count;
      continue;
    }
    for (std::size_t i = 0; i < run.values.size(); ++i) {
      const Dot element = later_dot(run.first, i);
      const NodeIndex map = store.tree.find_child(sequence, Type::map, element_key(element));
      if (map == no_node || store.tree.node(map).live == 0) continue;
      const NodeIndex copy = scratch.tree.find_or_create(scratch_path_of(element));
      if (Status copied = copy_cells(store, map, scratch, copy); !copied) return copied;
    }
    if (Status fits = store.writes.check_writable(sequence); !fits) return fits;
    store.writes.sequence_remove(sequence, at, run.count);
    store.writes.settle();
  }
  return {};
}

Status WithdrawnElements::restore(Store& store, Store& scratch, bool records) const {
  const NodeIndex sequence = store.tree.find_or_create(path_);
  if (store.cells.is_below_orphan(sequence)) return {};
  std::map<Dot, std::pair<const Run*, Dot>> renamed;
  std::size_t at = 0;
  for (const Run& run : runs_) {
    if (run.kind == Run::Kind::inserted) {
      if (path_.type() == Type::log) at = store.writes.sequence_size(sequence);
      renamed.emplace(run.first, std::pair(&run, store.writes.next_dot()));
      if (Status inserted = insert(store, sequence, at, run, scratch); !inserted) return inserted;
      at += run.count;
      continue;
    }
    std::optional<ElementPlace> place;
    for (std::size_t i = run.count; i-- > 0 && !place;) {
      place = place_of_element(store, sequence, later_dot(run.first, i));
    }
    if (!place) continue;
    if (run.kind == Run::Kind::known) {
      at = place->live_before + (place->live ? 1 : 0);
    } else if (place->live) {
      const std::size_t to = place->live_before < at ? at - 1 : at;
      if (to != place->live_before) store.writes.list_move(sequence, place->live_before, to);
      at = to + 1;
    }
  }
  for (const auto& [first, copy] : renamed) {
    if (!records) break;
    const Status recorded = Reinsertions::record(store, {first, copy.first->count}, copy.second);
    if (!recorded) return recorded;
  }
  return path_.type() == Type::text ? move_marks(store, sequence, renamed) : Status();
}

Status WithdrawnElements::insert(Store& store, NodeIndex sequence, std::size_t at, const Run& run,
                                 Store& scratch) const {
  if (Status fits = store.writes.check_writable(sequence); !fits) return fits;
  const Dot first = store.writes.next_dot();
  if (path_.type() == Type::text) {
    store.writes.text_insert(sequence, at, run.text, run.count);
  } else {
    store.writes.list_insert(sequence, at, run.values);
  }
  store.writes.settle();
  for (std::size_t i = 0; i < run.values.size(); ++i) {
    const NodeIndex copy = scratch.tree.find(scratch_path_of(later_dot(run.first, i)));
    if (copy == no_node) continue;
    const NodeIndex map = store.writes.element_map(sequence, later_dot(first, i));
    if (Status copied = copy_cells(scratch, copy, store, map); !copied) return copied;
  }
  return {};
}

Status WithdrawnElements::move_marks(Store& store, NodeIndex text,
                                     const std::map<Dot, std::pair<const Run*, Dot>>& renamed) {
  const auto rename = [&](Dot& element) {
    const auto after = renamed.upper_bound(element);
    if (after == renamed.begin()) return false;
    const auto& [run, first] = std::prev(after)->second;
    const Sequence offset = element.sequence - run->first.sequence;
    if (run->first.replica != element.replica || offset >= run->count) return false;
    element = later_dot(first, offset);
    return true;
  };
  std::vector<NodeIndex> marks;
  store.tree.for_each_child(text, [&](NodeIndex mark) {
    if (store.tree.node(mark).live > 0) marks.push_back(mark);
  });
  for (const NodeIndex mark : marks) {
    const Value old_key = store.tree.node(mark).key;
    const std::optional<MarkKey> decoded = decode_mark_key(old_key.as_bytes());
    if (!decoded) continue;
    MarkKey key = *decoded;
    const bool begin_moved = rename(key.begin.element);
    if (!rename(key.end.element) && !begin_moved) continue;
    const Value content =
        std::ranges::max(std::get<Entries>(store.tree.node(mark).cell), {}, [](const Entry& entry) {
          return entry.time;
        }).value;
    const NodeIndex moved =
        store.tree.find_or_create_child(text, Type::element, Value::bytes(encode_mark_key(key)));
    if (Status fits = store.writes.check_writable(moved); !fits) return fits;
    store.writes.put(moved, content);
    store.writes.remove_entries(mark);
  }
  return {};
}

}  // namespace rejoin
