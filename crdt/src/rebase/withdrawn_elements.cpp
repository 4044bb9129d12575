#include "rebase/withdrawn_elements.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <ranges>
#include <utility>

#include "cells/element_key.h"
#include "cells/mark_codec.h"
#include "expiry/copy.h"
#include "rebase/reinsertions.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

Path scratch_path_of(const Dot& element) { return Path().map(element.full_name()); }

Dot later_dot(const Dot& first, std::size_t offset) {
  return {first.replica, first.sequence + offset};
}

constexpr std::size_t write_bytes_max = std::size_t{4} << 20;

// How many of the values one write inserts again.
template <class Values>
std::uint64_t values_per_write(const Values& values) {
  std::uint64_t count = 0;
  std::size_t bytes = 0;
  for (const Value& value : values) {
    bytes += value.contents().size();
    if (count > 0 && bytes > write_bytes_max) break;
    ++count;
  }
  return count;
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

// It joins consecutive insertions, so that the writes do not depend on where segments end.
void WithdrawnElements::append(Run run) {
  run.bytes = run.text.size();
  for (const Value& value : run.values) run.bytes += sizeof(Value) + value.contents().size();
  const auto continues = [&](const Run& last) {
    return last.kind == Run::Kind::inserted && run.kind == Run::Kind::inserted &&
           later_dot(last.first, last.count) == run.first &&
           last.bytes + run.bytes <= write_bytes_max;
  };
  if (runs_.empty() || !continues(runs_.back())) return runs_.push_back(std::move(run));
  Run& last = runs_.back();
  last.count += run.count;
  last.bytes += run.bytes;
  last.text += run.text;
  std::ranges::move(run.values, std::back_inserter(last.values));
}

template <class Elements>
void WithdrawnElements::read(const Store& store, const Elements& elements,
                             const std::vector<Sequence>& known) {
  const auto is_known = [&](ElementId id) { return id.sequence <= known[id.replica]; };
  const auto add = [&](Run::Kind kind, ElementId element, const auto& piece) {
    Run run{kind, store.writers.to_dot({element.replica, element.sequence}), piece.count};
    if (kind == Run::Kind::inserted) {
      if constexpr (std::is_same_v<Elements, TextSequence>) {
        run.text = piece.content;
      } else {
        run.values.assign(piece.content.begin(), piece.content.end());
      }
    }
    append(std::move(run));
  };
  elements.for_each_live(0, elements.live_count(), [&](auto piece) {
    for (;;) {
      // A holder stands for one element. Another piece may be known in part.
      std::uint64_t count = piece.holder ? 1 : piece.count;
      if (is_known(piece.id)) {
        count = std::min(count, known[piece.id.replica] - piece.id.sequence + 1);
      }
      if constexpr (!std::is_same_v<Elements, TextSequence>) {
        if (!piece.holder) count = std::min(count, values_per_write(piece.content));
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
                                   const std::vector<Sequence>& known, Document& scratch) {
  store.writes.settle();
  path_ = store.tree.path_of(sequence);
  with_existing_sequence(store.tree.node(sequence),
                         [&](const auto& elements) { read(store, elements, known); });
  // No effect removes single entries of a log. They vanish when the join replaces the log.
  if (path_.type() == Type::log) return {};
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
      Transaction copying = scratch.begin({});
      Store& kept = *ViewAccess::store(scratch.root());
      const NodeIndex copy = kept.tree.find_or_create(scratch_path_of(element));
      if (Status copied = copy_cells(store, map, kept, copy); !copied) return copied;
      copying.commit();
    }
    if (Status fits = store.writes.check_writable(sequence); !fits) return fits;
    store.writes.sequence_remove(sequence, at, run.count);
    store.writes.settle();
  }
  return {};
}

Status WithdrawnElements::restore(Store& store, Store& scratch, bool records, SplitWrites& writes) {
  const NodeIndex sequence = store.tree.find_or_create(path_);
  if (store.cells.is_below_orphan(sequence)) return {};
  std::map<Dot, const Run*> renamed;
  std::size_t at = 0;
  for (Run& run : runs_) {
    if (writes.has_skipped()) return {};
    if (run.kind == Run::Kind::inserted) {
      if (path_.type() == Type::log) {
        if (place_of_element(store, sequence, run.first)) continue;  // the join has left it
        at = store.writes.sequence_size(sequence);
      }
      renamed.emplace(run.first, &run);
      if (Status done = insert(store, sequence, at, run, scratch, writes); !done) return done;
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
      const Status moved = writes.offer([&] {
        Status fits = store.writes.check_writable(sequence);
        if (fits && to != place->live_before)
          store.writes.list_move(sequence, place->live_before, to);
        return fits;
      });
      if (!moved) return moved;
      at = to + 1;
    }
  }
  for (const Run* run : std::views::values(renamed)) {
    if (!records) break;
    const auto record = [&] {
      return Reinsertions::record(store, {run->first, run->count}, run->copy);
    };
    if (Status recorded = writes.offer(record); !recorded) return recorded;
  }
  if (path_.type() != Type::text) return {};
  return writes.offer([&] { return move_marks(store, sequence, renamed); });
}

Status WithdrawnElements::insert(Store& store, NodeIndex sequence, std::size_t at, Run& run,
                                 Store& scratch, SplitWrites& writes) const {
  Status done = writes.offer([&]() -> Status {
    if (Status fits = store.writes.check_writable(sequence); !fits) return fits;
    run.copy = store.writes.next_dot();
    if (path_.type() == Type::text) {
      store.writes.text_insert(sequence, at, run.text, run.count);
    } else {
      store.writes.list_insert(sequence, at, run.values);
    }
    store.writes.settle();
    return {};
  });
  for (std::size_t i = 0; i < run.values.size() && done; ++i) {
    const NodeIndex copy = scratch.tree.find(scratch_path_of(later_dot(run.first, i)));
    if (copy == no_node) continue;
    done = writes.offer([&] {
      return copy_cells(scratch, copy, store,
                        store.writes.element_map(sequence, later_dot(run.copy, i)));
    });
  }
  return done;
}

Status WithdrawnElements::move_marks(Store& store, NodeIndex text,
                                     const std::map<Dot, const Run*>& renamed) {
  const auto rename = [&](Dot& element) {
    const auto after = renamed.upper_bound(element);
    if (after == renamed.begin()) return false;
    const Run* run = std::prev(after)->second;
    const Sequence offset = element.sequence - run->first.sequence;
    if (run->first.replica != element.replica || offset >= run->count) return false;
    element = later_dot(run->copy, offset);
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
