// Operations on registers, counters, flags, sets, lists and maps.
#include <algorithm>
#include <limits>

#include "base/whole_space.h"
#include "host/names.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/float_counter.h"
#include "server/operations/table.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

const std::vector<Type>& register_types() {
  static const std::vector all{Type::reg, Type::multi_register, Type::max_register,
                               Type::min_register};
  return all;
}

const std::vector<Type>& child_types() {
  static const std::vector<Type> all = [] {
    std::vector types{Type::map};
    for (std::uint8_t number = 1; is_known_type(number); ++number) {
      const auto type = static_cast<Type>(number);
      if (type != Type::map && type != Type::element) types.push_back(type);
    }
    return types;
  }();
  return all;
}

ListRef list_of(Operand& it) { return it.parent.list(it.name); }

// `one` is room for the array of a single "value".
const json& elements_of(const Operand& it, json& one) {
  if (!it.fields.has_first_of("value", "values")) return it.fields.any("values");
  return one = json::array({it.fields.any("value")});
}

// With "from_end", negative indexes count from there.
std::size_t index_in_list(Operand& it, const char* key) {
  const bool is_from_end = it.fields.boolean("from_end") && it.fields.integer(key) < 0;
  return it.fields.position(key) + (is_from_end ? list_of(it).size() : 0);
}

Status set_register(Operand& it) {
  return it.parent.reg(it.name, it.type).set(it.fields.value("value"));
}

Status add_to_counter(Operand& it) {
  if (it.type == Type::counter && it.fields.any("amount").is_number_float()) {
    return FloatCounterRef(it.parent.map(it.name)).add(it.fields.any("amount").get<double>());
  }
  it.fields.check({.name = "amount", .check = Field::Check::integer}, it.fields.any("amount"));
  const std::int64_t amount = it.fields.integer("amount");
  if (it.type == Type::counter) return it.parent.counter(it.name).add(amount);
  BoundedCounterRef counter = it.parent.bounded_counter(it.name);
  const bool takes = amount < 0 && amount != std::numeric_limits<std::int64_t>::min();
  if (!takes) return counter.increment(amount);
  const Status taken = counter.decrement(-amount);
  if (taken || taken.error().code == ErrorCode::out_of_range)
    it.scope.request.needs.note_take(counter, -amount, taken.ok());
  return taken;
}

Status push_to_list(Operand& it) {
  json one;
  const json& elements = elements_of(it, one);
  if (it.type == Type::list)
    return insert_json(it.transaction(), list_of(it), list_of(it).size(), elements);
  std::vector<Value> values;
  for (const json& element : elements) {
    auto value = value_from_json(element);
    if (!value) {
      it.fields.fail(one.is_null() ? "values" : "value",
                     R"(must be null, a boolean, a number, a string, or {"$bytes": ...} in a log)");
    }
    values.push_back(*std::move(value));
  }
  return it.parent.log(it.name).append(values);
}

Status insert_into_list(Operand& it) {
  json one;
  return insert_json(it.transaction(), list_of(it), index_in_list(it, "index"),
                     elements_of(it, one));
}

Status pop_from_list(Operand& it) {
  REJOIN_TRY(it.scope.request.needs.begin_exclusive());
  const std::int64_t index = it.fields.integer("index");
  ListRef list = list_of(it);
  OperationResult& result = it.scope.request.results.emplace_back();
  if (list.size() == 0) return {};
  const std::size_t at = static_cast<std::size_t>(index) + (index < 0 ? list.size() : 0);
  if (at >= list.size()) {
    return make_error(ErrorCode::out_of_range,
                      "index " + std::to_string(index) + " is out of range for a list of length " +
                          std::to_string(list.size()),
                      list.path().to_string());
  }
  result.value["value"] = element_json(list, at);
  result.source = list.path();
  return list.remove(at);
}

Status apply_within_element(Operand& it) {
  const MapRef element = require(list_of(it).map(index_in_list(it, "index")));
  return apply_all({it.scope.request, element, false}, it.fields.any("ops"));
}

Status create_container(Operand& it) {
  if (it.type == Type::list) return it.parent.list(it.name).create();
  if (it.type == Type::log) return it.parent.log(it.name).create();
  if (it.type == Type::text) return it.parent.text(it.name).create();
  if (it.type == Type::sorted_set) return it.parent.sorted_set(it.name).create();
  return it.parent.map(it.name).create();
}

Status delete_name(Operand& it) { return it.parent.remove(it.name); }

Status remove_value(Operand& it) {
  return it.fields.named_path().is_typed() ? it.parent.remove(it.name, it.type) : delete_name(it);
}

// For an operation that replaces the map at `path`.
void check_replacement(const Operand& it, const Path& path) {
  if (!it.scope.is_root || !path.is_root() || it.fields.boolean("replace_space")) return;
  require(check_nothing_to_replace(it.scope.map, R"(add "replace_space": true)"));
}

Status import_json(Operand& it) {
  const Path path = it.fields.path();
  it.check_not_reserved(path);
  if (it.fields.boolean("remove_missing")) check_replacement(it, path);
  return from_json(it.transaction(), it.scope.map, path, it.fields.any("json"),
                   it.fields.boolean("remove_missing"));
}

// Makes the path match "value". A new path becomes a register, a list or a map, unless it has a
// type.
Status put(Operand& it) {
  const NamedPath named = it.fields.named_path();
  const json& value = it.fields.any("value");
  check_replacement(it, named.path());
  if (named.path().is_root()) return from_json(it.transaction(), it.scope.map, {}, value, true);
  it.locate(child_types());
  const auto value_as = [&](Field::Check check) -> const json& {
    it.fields.check({.name = "value", .check = check}, value);
    return value;
  };
  if (std::ranges::count(register_types(), it.type) > 0) return set_register(it);
  switch (it.type) {
    case Type::enable_flag:
    case Type::disable_flag:
      return it.parent.flag(it.name, it.type).set(value_as(Field::Check::boolean).get<bool>());
    case Type::counter:
      return it.parent.counter(it.name).set(value_as(Field::Check::integer).get<std::int64_t>());
    case Type::bounded_counter:
      if (it.parent.contains(it.name, it.type)) break;
      value_as(Field::Check::integer);
      require(vacate_name(it.parent, it.name));
      return it.parent.bounded_counter(it.name).increment(value.get<std::int64_t>());
    case Type::text:
      if (it.parent.contains(it.name, it.type)) break;
      value_as(Field::Check::string);
      require(vacate_name(it.parent, it.name));
      require(it.parent.text(it.name).create());
      return it.parent.text(it.name).insert(0, value.get_ref<const std::string&>());
    case Type::list:
      if (value.is_array() && it.parent.type_of(it.name) != Type::list) {
        require(vacate_name(it.parent, it.name));
      }
      break;
    case Type::map:
      break;
    default:
      refuse(ErrorCode::wrong_type,
             "put cannot create a " + std::string(to_string(it.type)) +
                 "; omit the type from the path to update an existing one",
             named.path().to_string());
  }
  return put_json(it.transaction(), it.parent, it.name, value);
}

Status apply_when(Operand& it) {
  REJOIN_TRY(it.scope.request.needs.begin_exclusive());
  const bool holds = !it.scope.request.reading.first_unmet(it.scope.map, it.fields.any("if"));
  return holds || it.fields.has("else") ? apply_all(it.scope, it.fields.any(holds ? "ops" : "else"))
                                        : Status();
}

std::vector<Operation> basic_operations() {
  const std::vector sets{Type::set, Type::remove_wins_set};
  const std::vector list{Type::list};
  const std::string in_list = "path: path, from_end: boolean = false, ";
  return {
      {"set", register_types(), "path: path, value: value", set_register},
      {"clear", register_types(), "path: path",
       [](Operand& it) { return it.parent.reg(it.name, it.type).clear(); }},
      {"add",
       {Type::counter, Type::bounded_counter},
       "path: path, amount: number = 1",
       add_to_counter},
      {"reset", std::vector{Type::counter}, "path: path",
       [](Operand& it) { return it.parent.counter(it.name).reset(); }},
      {"flag", std::vector{Type::enable_flag, Type::disable_flag}, "path: path, on: boolean",
       [](Operand& it) { return it.parent.flag(it.name, it.type).set(it.fields.boolean("on")); }},
      {"include", sets, "path: path, value: value",
       [](Operand& it) { return it.parent.set(it.name, it.type).add(it.fields.value("value")); }},
      {"exclude", sets, "path: path, value: value",
       [](Operand& it) {
         return it.parent.set(it.name, it.type).remove(it.fields.value("value"));
       }},
      {"push", {Type::list, Type::log}, "path: path, value?: json, values?: [json]", push_to_list},
      {"insert", list, in_list + "index: integer, value?: json, values?: [json]", insert_into_list},
      {"replace", list, in_list + "index: integer, value: json",
       [](Operand& it) {
         return set_json(it.transaction(), list_of(it), index_in_list(it, "index"),
                         it.fields.any("value"));
       }},
      {"move", list, in_list + "from: integer, to: integer",
       [](Operand& it) {
         return list_of(it).move(index_in_list(it, "from"), index_in_list(it, "to"));
       }},
      {"erase", list, in_list + "index: integer, count: integer = 1",
       [](Operand& it) {
         return list_of(it).remove(index_in_list(it, "index"), it.fields.position("count"));
       }},
      {"within", list, in_list + "index: integer, ops: operations", apply_within_element},
      {"put", {}, "path: path, value: json, replace_space: boolean = false", put},
      {"create",
       {Type::map, Type::list, Type::log, Type::text, Type::sorted_set},
       "path: path",
       create_container},
      {"pop", list, "path: path, index: integer = -1", pop_from_list},
      {"delete", child_types(), "path: path", delete_name},
      {"when", {}, "if: conditions, ops: operations, else?: operations", apply_when},
      {"remove", child_types(), "path: path", remove_value},
      {"import",
       {},
       "path: path = '/', json: json, remove_missing: boolean = true, replace_space: boolean = "
       "false",
       import_json},
  };
}

}  // namespace

const std::vector<Operation>& operation_table() {
  static const std::vector<Operation> table = [] {
    std::vector<Operation> all = basic_operations();
    std::ranges::move(typed_operations(), std::back_inserter(all));
    std::ranges::move(agent_operations(), std::back_inserter(all));
    return all;
  }();
  return table;
}

}  // namespace rejoin::node
