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
  const auto is_vacant = [](const auto& sequence) {
    return !sequence || (sequence->empty() && sequence->loader() == nullptr);
  };
  return n.extra->touches.empty() && n.extra->removals.empty() && is_vacant(n.extra->list) &&
         is_vacant(n.extra->text);
}

bool has_content(const Node& n) {
  if (const auto* counters = std::get_if<CounterEntries>(&n.cell)) {
    if (!counters->empty()) return true;
  } else if (!std::get<Entries>(n.cell).empty()) {
    return true;
  }
  if (!n.extra) return false;
  bool content = !n.extra->touches.empty() || stores_removals(n);
  with_existing_sequence(n, [&](const auto& sequence) { content |= !sequence.empty(); });
  return content;
}

}  // namespace rejoin
