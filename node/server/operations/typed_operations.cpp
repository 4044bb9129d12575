// Operations on texts, trees and the rights of bounded counters.
#include "doors/operations/scope.h"

namespace rejoin::node {
namespace {

template <Type type>
Place place_of_a(Scope& scope, JsonFields& fields) {
  return place_of(scope, fields, type, is_one_of<type>);
}

std::optional<std::size_t> optional_position(JsonFields& fields, const char* key) {
  return fields.has(key) ? std::optional(position(fields, key)) : std::nullopt;
}

Status splice_text(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::text>(scope, fields);
  const auto index = optional_position(fields, "index");
  const std::size_t count = optional_position(fields, "count").value_or(0);
  const std::string inserted = fields.string("text", "");
  if (auto taken = fields.finish(); !taken) return taken;
  TextRef text = place.parent.text(place.name);
  if (auto made = text.exists() ? Status() : text.create(); !made) return made;
  const std::size_t at = index.value_or(text.size());
  if (auto removed = text.remove(at, count); !removed) return removed;
  return text.insert(at, inserted);
}

Status mark_text(Scope& scope, JsonFields& fields) {
  static constexpr std::pair<std::string_view, Grow> ends[] = {{"at_end", Grow::at_end},
                                                               {"at_begin", Grow::at_begin},
                                                               {"at_both", Grow::at_both},
                                                               {"nowhere", Grow::nowhere}};
  Place place = place_of_a<Type::text>(scope, fields);
  const std::size_t begin = position(fields, "begin");
  const std::size_t end = position(fields, "end");
  const std::string name = fields.string("name");
  const Value value = fields.value("value");
  const Grow grow = fields.choice("grow", ends);
  if (auto taken = fields.finish(); !taken) return taken;
  TextRef text = place.parent.text(place.name);
  return value.is_null() ? text.unmark(begin, end, name, grow)
                         : text.mark(begin, end, name, value, grow);
}

template <auto put_there>
Status place_node(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::tree>(scope, fields);
  const std::string name = fields.string("name");
  const std::string parent = fields.string("parent", "");
  const auto index = optional_position(fields, "index");
  if (auto taken = fields.finish(); !taken) return taken;
  return (place.parent.tree(place.name).*put_there)(name, parent, index);
}

Status remove_node(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::tree>(scope, fields);
  const std::string name = fields.string("name");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.tree(place.name).remove(name);
}

Status apply_within_node(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::tree>(scope, fields);
  const std::string name = fields.string("name");
  const nlohmann::json& operations = fields.any("ops");
  if (auto taken = fields.finish(); !taken) return taken;
  TreeRef tree = place.parent.tree(place.name);
  if (name.empty() || !tree.contains(name)) {
    return make_error(ErrorCode::not_found, "the tree has no node \"" + name + "\"",
                      tree.path().to_string());
  }
  return apply_all({scope.request, tree.properties(name), false}, operations);
}

Status set_bound(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::bounded_counter>(scope, fields);
  const std::int64_t bound = fields.integer("value");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.bounded_counter(place.name).create(bound);
}

Status transfer_rights(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::bounded_counter>(scope, fields);
  const std::int64_t amount = fields.integer("amount");
  const ReplicaId to = fields.take(ReplicaId::parse(fields.string("to")));
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.bounded_counter(place.name).transfer(amount, to);
}

Status ask_for_rights(Scope& scope, JsonFields& fields) {
  Place place = place_of_a<Type::bounded_counter>(scope, fields);
  const std::int64_t amount = fields.integer("amount");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.bounded_counter(place.name).ask(amount);
}

}  // namespace

std::span<const NamedOperation> typed_operations() {
  static constexpr NamedOperation all[] = {
      {"splice", splice_text},
      {"mark", mark_text},
      {"create_node", place_node<&TreeRef::create>},
      {"move_node", place_node<&TreeRef::move>},
      {"remove_node", remove_node},
      {"within_node", apply_within_node},
      {"bound", set_bound},
      {"transfer", transfer_rights},
      {"ask", ask_for_rights},
  };
  return all;
}

}  // namespace rejoin::node
