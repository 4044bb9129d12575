#include "expiry/copy.h"

#include <algorithm>
#include <vector>

#include "rejoin/crdt/codec.h"
#include "types/sorted_set/scores.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

class CellCopier : StoreWorker {
 public:
  CellCopier(Store& source, Store& target) : StoreWorker(target), source_(source) {}

  Status copy(NodeIndex from, NodeIndex to) {
    store_.writes.settle();
    if (Status fits = store_.writes.check_writable(to); !fits) return fits;
    const Type type = source_.tree.node(from).type;
    if (is_scored_member(source_.tree, from)) return copy_score(score_of(source_, from), to);
    if (type == Type::counter) return at<CounterRef>(to).add(read<CounterView>(from).value());
    if (const auto value = read<RegisterView>(from).get()) {
      if (type == Type::max_register || type == Type::min_register) {
        return at<RegisterRef>(to).set(*value);
      }
      if (!at<RegisterView>(to).get()) {
        store_.writes.put(to,
                          type == Type::disable_flag ? Value(read<FlagView>(from).get()) : *value);
      }
    }
    if (type == Type::log) return at<LogRef>(to).append(read<LogView>(from).values());
    if (type == Type::text) return copy_text(read<TextView>(from), at<TextRef>(to));
    return type == Type::list ? copy_list(read<ListView>(from), to) : copy_children(from, to);
  }

 private:
  template <class Kind>
  Kind at(NodeIndex index) {
    return Kind(&store_, tree_.ref(index));
  }

  template <class Kind>
  Kind read(NodeIndex index) const {
    return Kind(&source_, source_.tree.ref(index));
  }

  // A newer assignment wins over the copied score, and newer increments are added to it.
  Status copy_score(double score, NodeIndex member) {
    const NodeIndex assignment = tree_.find_or_create_child(member, Type::reg, Value(set_to));
    if (Status fits = store_.writes.check_writable(assignment); !fits) return fits;
    if (tree_.node(assignment).live == 0) store_.writes.put(assignment, Value(score));
    return {};
  }

  static Status copy_text(const TextView& from, TextRef to) {
    if (Status done = to.insert(0, from.to_string()); !done) return done;
    for (const TextSpan& span : from.spans()) {
      for (const TextMark& mark : span.marks) {
        Status done = to.mark(span.begin, span.end, mark.name, mark.value, Grow::nowhere);
        if (!done) return done;
      }
    }
    return {};
  }

  Status copy_list(const ListView& from, NodeIndex to) {
    const std::vector<Value> values = from.values();
    Dot element = store_.writes.next_dot();
    if (Status done = at<ListRef>(to).insert(0, values); !done) return done;
    for (std::size_t i = 0; i < values.size(); ++i, ++element.sequence) {
      if (!values[i].is_null()) continue;
      const Result<MapView> map = from.map(i);
      if (!map) continue;
      Status done = copy(ViewAccess::node(*map), store_.writes.element_map(to, element));
      if (!done) return done;
    }
    return {};
  }

  Status copy_children(NodeIndex from, NodeIndex to) {
    const bool are_accounts = source_.tree.node(from).type == Type::bounded_counter;
    std::vector<NodeIndex> children;
    source_.tree.for_each_child(from, [&](NodeIndex child) {
      const Node& node = source_.tree.node(child);
      if (are_accounts && !source_.writers.owns(Reader(node.key.contents()).replica())) return;
      if (source_.expiries.shows(child)) children.push_back(child);
    });
    for (const NodeIndex child : children) {
      const Step step{source_.tree.node(child).type, source_.tree.node(child).key};
      if (Status done = copy(child, tree_.find_or_create_child(to, step.type, step.key)); !done) {
        return done;
      }
    }
    return {};
  }

  Store& source_;
};

}  // namespace

Status copy_cells(Store& store, NodeIndex from, NodeIndex to) {
  return copy_cells(store, from, store, to);
}

Status copy_cells(Store& source, NodeIndex from, Store& target, NodeIndex to) {
  return CellCopier(source, target).copy(from, to);
}

}  // namespace rejoin
