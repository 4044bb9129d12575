// Operations on texts, trees, sorted sets, float counters, the rights of bounded counters, and
// expiry.
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/float_counter.h"
#include "server/operations/table.h"

namespace rejoin::node {

namespace {

Status splice_text(Operand& it) {
  TextRef text = it.parent.text(it.name);
  if (!text.exists()) require(text.create());
  const std::size_t at = it.fields.optional<std::size_t>("index").value_or(text.size());
  require(text.remove(at, it.fields.position("count")));
  return text.insert(at, it.fields.text("text"));
}

Status mark_text(Operand& it) {
  constexpr Grow as_declared[] = {Grow::at_end, Grow::at_begin, Grow::at_both, Grow::nowhere};
  const Grow grow = as_declared[it.fields.choice("grow")];
  const std::size_t begin = it.fields.position("begin");
  const std::size_t end = it.fields.position("end");
  const Value value = it.fields.value("value");
  TextRef text = it.parent.text(it.name);
  return value.is_null() ? text.unmark(begin, end, it.fields.text("name"), grow)
                         : text.mark(begin, end, it.fields.text("name"), value, grow);
}

template <auto put_there>
Status place_node(Operand& it) {
  return (it.parent.tree(it.name).*put_there)(it.fields.text("name"), it.fields.text("parent"),
                                              it.fields.optional<std::size_t>("index"));
}

Status apply_within_node(Operand& it) {
  const std::string& name = it.fields.text("name");
  TreeRef tree = it.parent.tree(it.name);
  if (name.empty() || !tree.contains(name)) {
    refuse(ErrorCode::not_found, "the tree has no node \"" + name + "\"", tree.path().to_string());
  }
  return apply_all({it.scope.request, tree.properties(name), false}, it.fields.any("ops"));
}

Status set_score(Operand& it) {
  return it.parent.sorted_set(it.name).set(it.fields.value("member"), it.fields.score("score"));
}

Status add_score(Operand& it) {
  const double score = require(it.parent.sorted_set(it.name).increment(it.fields.value("member"),
                                                                       it.fields.score("amount")));
  OperationResult& result = it.scope.request.results.emplace_back();
  result.value["score"] = value_to_json(Value(score));
  result.source = it.parent.sorted_set(it.name).path();
  return {};
}

Status remove_member(Operand& it) {
  return it.parent.sorted_set(it.name).remove(it.fields.value("member"));
}

FloatCounterRef float_counter_of(Operand& it) { return FloatCounterRef(it.parent.map(it.name)); }

double number_field(const Operand& it, std::string_view key) {
  const std::optional<double> number = score_from_json(it.fields.any(key));
  if (!number) it.fields.fail(key, "must be a number");
  return *number;
}

Status add_float(Operand& it) { return float_counter_of(it).add(number_field(it, "amount")); }
Status set_float(Operand& it) { return float_counter_of(it).set(number_field(it, "value")); }

BoundedCounterRef bounded_counter_of(Operand& it) { return it.parent.bounded_counter(it.name); }

Status transfer_rights(Operand& it) {
  const ReplicaId to = require(ReplicaId::parse(it.fields.text("to")));
  return bounded_counter_of(it).transfer(it.fields.integer("amount"), to);
}

Status ask_for_rights(Operand& it) {
  require(bounded_counter_of(it).ask(it.fields.integer("amount")));
  return {};
}

Status expire_path(Operand& it) {
  const Path path = it.fields.path();
  const bool is_relative = it.fields.has_first_of("in_ms", "at_ms");
  const std::chrono::milliseconds time(it.fields.integer(is_relative ? "in_ms" : "at_ms"));
  it.check_not_reserved(path);
  return is_relative ? expire_after(it.transaction(), path, time)
                     : expire_at(it.transaction(), path, WallTime(time));
}

Status persist_path(Operand& it) {
  const Path path = it.fields.path();
  it.check_not_reserved(path);
  return persist(it.transaction(), path);
}

}  // namespace

std::vector<Operation> typed_operations() {
  const std::vector<Type> text{Type::text};
  const std::vector tree{Type::tree};
  const std::vector sorted_set{Type::sorted_set};
  const std::vector number{Type::counter, Type::map};
  const std::vector counter{Type::bounded_counter};
  const char* const placement = "path: path, name: text, parent: text = '', index?: integer";
  return {
      {"splice", text, "path: path, index?: integer, count: integer = 0, text: text = ''",
       splice_text},
      {"mark", text,
       "path: path, begin: integer, end: integer, name: text, value: value, "
       "grow: 'at_end' | 'at_begin' | 'at_both' | 'nowhere' = 'at_end'",
       mark_text},
      {"create_node", tree, placement, place_node<&TreeRef::create>},
      {"move_node", tree, placement, place_node<&TreeRef::move>},
      {"remove_node", tree, "path: path, name: text",
       [](Operand& it) { return it.parent.tree(it.name).remove(it.fields.text("name")); }},
      {"within_node", tree, "path: path, name: text, ops: operations", apply_within_node},
      {"set_score", sorted_set, "path: path, member: value, score: score", set_score},
      {"add_score", sorted_set, "path: path, member: value, amount: score = 1", add_score},
      {"remove_member", sorted_set, "path: path, member: value", remove_member},
      {"add_float", number, "path: path, amount: number", add_float},
      {"set_float", number, "path: path, value: number", set_float},
      {"bound", counter, "path: path, value: integer",
       [](Operand& it) { return bounded_counter_of(it).create(it.fields.integer("value")); }},
      {"transfer", counter, "path: path, amount: integer, to: text", transfer_rights},
      {"ask", counter, "path: path, amount: integer", ask_for_rights},
      {"expire", {}, "path: path, in_ms?: integer, at_ms?: integer", expire_path, true},
      {"persist", {}, "path: path", persist_path, true},
  };
}

}  // namespace rejoin::node
