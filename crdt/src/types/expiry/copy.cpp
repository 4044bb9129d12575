#include "types/expiry/copy.h"

#include <algorithm>
#include <vector>

#include "names/name.h"
#include "nodes/scores.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/types/float_counter.h"
#include "types/view_access.h"

namespace rejoin {
namespace {

class CellCopier : StoreWorker {
 public:
  using StoreWorker::StoreWorker;

  Status copy_name(const NameInMap& from, const NameInMap& to) {
    store_.writes.settle();
    const Name source(store_, from.map, from.name);
    const Name target(store_, to.map, to.name);
    const std::optional<Type> type = source.type();
    const auto cell = [&](Type kind) { return tree_.find_or_create_child(to.map, kind, to.name); };
    const auto number = source.is_counter() || target.is_counter() ? source.number() : std::nullopt;
    if (!type || (target.type() && target.type() != (number ? Type::counter : type))) return {};
    if (!number) return copy(source.cell(), cell(*type));
    if (number->is_integer) return at<CounterRef>(cell(Type::counter)).add(number->value().as_integer());
    return FloatCounterRef(at<MapRef>(cell(Type::map))).add(number->exact);
  }

 private:
  Status copy(NodeIndex from, NodeIndex to) {
    store_.writes.settle();
    if (Status fits = store_.writes.check_writable(to); !fits) return fits;
    const Type type = tree_.node(from).type;
    if (is_scored_member(tree_, from))
      return copy_score(score_of(store_.tree, store_.writers, from), to);
    if (type == Type::counter) return at<CounterRef>(to).add(at<CounterView>(from).value());
    if (const auto value = at<RegisterView>(from).get()) {
      if (type == Type::max_register || type == Type::min_register) {
        return at<RegisterRef>(to).set(*value);
      }
      if (!at<RegisterView>(to).get()) {
        const Value entry = type == Type::list ? Value() : *value;
        store_.writes.put(to, type == Type::disable_flag ? Value(at<FlagView>(from).get()) : entry);
      }
    }
    if (type == Type::log) return at<LogRef>(to).append(at<LogView>(from).values());
    if (type == Type::text) return copy_text(at<TextView>(from), at<TextRef>(to));
    if (type != Type::list) return copy_children(from, to);
    return copy_list(ListView(&store_, tree_.ref(from), Type::list), to);
  }

  template <class Kind>
  Kind at(NodeIndex index) {
    return Kind(&store_, tree_.ref(index));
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
    const bool are_accounts = tree_.node(from).type == Type::bounded_counter;
    std::vector<NodeIndex> children;
    tree_.for_each_child(from, [&](NodeIndex child) {
      const Node& node = tree_.node(child);
      if (are_accounts && !writers_.owns(Reader(node.key.contents()).replica())) return;
      if (store_.expiries.shows(child)) children.push_back(child);
    });
    for (const NodeIndex child : children) {
      const Step step{tree_.node(child).type, tree_.node(child).key};
      if (tree_.node(from).type != Type::map) {
        REJOIN_TRY(copy(child, tree_.find_or_create_child(to, step.type, step.key)));
      } else if (stands_for_name(store_, child)) {
        REJOIN_TRY(copy_name({from, step.key}, {to, step.key}));
      }
    }
    return {};
  }
};

}  // namespace

Status copy_value(Store& store, const NameInMap& from, const NameInMap& to) {
  return CellCopier(store).copy_name(from, to);
}

}  // namespace rejoin
