#include "rejoin/crdt/types/flag.h"

#include <algorithm>

#include "cells/latest.h"
#include "store/store.h"

namespace rejoin {

bool FlagView::get() const {
  const NodeIndex i = index();
  if (i == no_node) return false;
  const Node& n = store_->tree.node(i);
  const Entries& entries = std::get<Entries>(n.cell);
  if (n.type == Type::reg) return latest(store_->writers, entries)->value.as_bool();
  if (n.type == Type::enable_flag) return !entries.empty();
  return !entries.empty() && std::all_of(entries.begin(), entries.end(),
                                         [](const Entry& e) { return e.value.as_bool(); });
}

std::vector<Dot> FlagView::writes() const {
  std::vector<Dot> dots;
  const NodeIndex i = index();
  if (i == no_node) return dots;
  for (const Entry& entry : std::get<Entries>(store_->tree.node(i).cell))
    dots.push_back(store_->writers.to_dot(entry.dot()));
  return dots;
}

Status FlagRef::set(bool on) {
  Result<std::uint32_t> i = writable(WriteIntent::assign);
  if (!i.ok()) return i.error();
  store_->writes.honour_claim(*i);
  const Node& n = store_->tree.node(*i);
  if (n.type == Type::disable_flag) {
    store_->writes.put(*i, Value(on));
  } else if (on) {
    store_->writes.put(*i, Value());
  } else if (!std::get<Entries>(n.cell).empty()) {
    store_->writes.remove_entries(*i);
  }
  return {};
}

}  // namespace rejoin
