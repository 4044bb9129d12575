#include "nodes/node.h"

namespace rejoin {

bool is_empty(const Node& n) {
  if (n.first_child != no_node || n.partial) return false;
  if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    if (!counters->empty()) return false;
  } else if (!std::get<Entries>(n.cell).empty()) {
    return false;
  }
  if (!n.extra) return true;
  return n.extra->touches.empty() && n.extra->removals.empty() &&
         (!n.extra->list || n.extra->list->empty()) && (!n.extra->text || n.extra->text->empty());
}

bool has_content(const Node& n) {
  if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    if (!counters->empty()) return true;
  } else if (!std::get<Entries>(n.cell).empty()) {
    return true;
  }
  if (!n.extra) return false;
  bool content = !n.extra->touches.empty();
  with_existing_sequence(n, [&](const auto& sequence) { content |= !sequence.empty(); });
  return content;
}

}  // namespace rejoin
