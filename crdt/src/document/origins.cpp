#include <algorithm>
#include <utility>

#include "document/looks.h"
#include "names/name.h"
#include "nodes/scores.h"
#include "types/assignments.h"

namespace rejoin {

namespace {

// Whether `next` goes on where `last` ends: it came by the same run of dots, and stands beside it.
bool is_continued_by(const Origin& last, const Origin& next) {
  return last.path == next.path && last.first.replica == next.first.replica &&
         last.first.sequence + last.count == next.first.sequence &&
         last.at + last.count == next.at && last.count > 0;
}

// Whether nothing lives in or below a container.
bool is_merely_there(const Node& container) {
  const CellExtra* extra = container.extra.get();
  return container.live == 1 && !(extra && extra->list && extra->list->live_count() > 0) &&
         !(extra && extra->text && extra->text->live_count() > 0);
}

void add_cell_origins(const Store& store, NodeIndex index, const std::vector<Step>& steps,
                      const Overruled& overruled, std::vector<Origin>& out) {
  const Node& n = store.tree.node(index);
  // That a container exists is told where nothing is in it.
  const bool merely_exists = is_container(n.type) && n.type != Type::bounded_counter;
  const std::size_t begin = out.size();
  if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    for (const CounterEntry& entry : *counters) {
      if (!entry.live()) continue;
      const auto sum =
          static_cast<std::uint64_t>(entry.total) - static_cast<std::uint64_t>(entry.base);
      out.push_back({Path(steps), store.writers.to_dot({entry.replica, entry.sequence}), 1, 0,
                     is_scored_member(store.tree, index)
                         ? Value(score_difference(entry.total, entry.base))
                         : Value(static_cast<std::int64_t>(sum))});
    }
  } else if (!merely_exists || is_merely_there(n)) {
    for (const Entry& entry : std::get<Entries>(n.cell)) {
      if (store.tree.removal_wins(n) && !entry.value.as_bool()) continue;
      out.push_back({Path(steps), store.writers.to_dot(entry.dot()), 1, 0,
                     merely_exists ? Value() : entry.value});
    }
  }
  std::sort(out.begin() + static_cast<std::ptrdiff_t>(begin), out.end(),
            [](const Origin& a, const Origin& b) { return a.first < b.first; });
  with_existing_sequence(n, [&](const auto& sequence) {
    std::size_t at = 0;
    std::size_t position = 0;
    sequence.for_each_live(0, sequence.live_count(), [&](const auto& piece) {
      if constexpr (requires { piece.content[0].is_null(); }) {
        for (std::uint64_t i = 0; i < piece.count; ++i) {
          if (overruled && overruled->contains(position++)) continue;
          const ElementId id = sequence.element_at(piece.id.plus(i));
          out.push_back({Path(steps), store.writers.to_dot({id.replica, id.sequence}), 1, at++,
                         piece.content[i]});
        }
      } else {
        Origin origin{Path(steps), store.writers.to_dot({piece.id.replica, piece.id.sequence}),
                      piece.count, at, Value(std::string_view(piece.content))};
        at += static_cast<std::size_t>(piece.count);
        if (!out.empty() && is_continued_by(out.back(), origin)) {
          out.back().count += origin.count;
          out.back().value = Value(std::string(out.back().value.as_string()) +
                                   std::string(origin.value.as_string()));
        } else {
          out.push_back(std::move(origin));
        }
      }
    });
  });
}

void add_counter_origins(const Store& store, const NumberCells& number, std::vector<Step> steps,
                         std::vector<Origin>& out) {
  steps.back().type = Type::counter;
  for (const std::vector<Entry>& writes : {number.increments(store), number.assignments(store)}) {
    const auto begin = std::ssize(out);
    for (const Entry& write : writes) {
      out.push_back({Path(steps), store.writers.to_dot(write.dot()), 1, 0, write.value});
    }
    std::ranges::sort(out.begin() + begin, out.end(), {}, &Origin::first);
  }
}

void add_origins(Store& store, NodeIndex index, std::vector<Step>& steps,
                 std::vector<Origin>& out) {
  const Node& n = store.tree.node(index);
  if (!store.expiries.lists(index)) return;
  if (is_contested(store.tree, index)) {
    if (const Name name(store, index); name.is_counter_cell(index)) {
      return add_counter_origins(store, name.number_cells(), steps, out);
    }
  }
  add_cell_origins(store, index, steps, find_overruled(store, index), out);
  std::vector<NodeIndex> children;
  store.tree.for_each_child(index, [&](NodeIndex child) { children.push_back(child); });
  std::erase_if(children, [&](NodeIndex child) { return !stands_for_name(store, child); });
  std::sort(children.begin(), children.end(), [&](NodeIndex a, NodeIndex b) {
    return Step{store.tree.node(a).type, store.tree.node(a).key} <
           Step{store.tree.node(b).type, store.tree.node(b).key};
  });
  const bool are_shown = !is_counter(n.type);  // what it was set to is told as the counter's
  for (const NodeIndex child : children) {
    if (are_shown) steps.push_back({store.tree.node(child).type, store.tree.node(child).key});
    add_origins(store, child, steps, out);
    if (are_shown) steps.pop_back();
  }
}

}  // namespace

std::vector<Origin> cell_origins(const Store& store, NodeIndex index) {
  std::vector<Origin> out;
  add_cell_origins(store, index, store.tree.path_of(index).steps(), nullptr, out);
  return out;
}

std::vector<Origin> origins(Store& store, NodeIndex index) {
  std::vector<Origin> out;
  if (index == no_node) return out;
  std::vector<Step> steps = store.tree.path_of(index).steps();
  add_origins(store, index, steps, out);
  return out;
}

}  // namespace rejoin
