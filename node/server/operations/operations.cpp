#include "doors/operations/admin_operations.h"

#include <algorithm>
#include <array>
#include <limits>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "doors/operations/scope.h"
#include "doors/requests/json_fields.h"
#include "doors/requests/named_path.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node {
namespace {

bool is_register(Type type) {
  return type == Type::reg || type == Type::multi_register || type == Type::max_register ||
         type == Type::min_register;
}
bool is_set(Type type) { return type == Type::set || type == Type::remove_wins_set; }
bool is_flag(Type type) { return type == Type::enable_flag || type == Type::disable_flag; }
bool is_list(Type type) { return type == Type::list; }
bool is_list_or_log(Type type) { return is_list(type) || type == Type::log; }
bool is_counter(Type type) { return type == Type::counter; }
bool is_map(Type type) { return type == Type::map; }
bool is_any(Type type) { return type != Type::element; }

// "value": one; "values": several.
std::vector<Value> one_or_more(JsonFields& fields) {
  if (fields.has("values")) return fields.values("values");
  std::vector<Value> values;
  values.push_back(fields.value("value"));
  return values;
}

// The same for a list, which takes any JSON. `one` is room for an array of one.
const nlohmann::json& elements(JsonFields& fields, nlohmann::json& one) {
  if (!fields.has("values")) return one = nlohmann::json::array({fields.any("value")});
  const nlohmann::json& values = fields.any("values");
  if (fields.ok() && !values.is_array()) {
    fields.fail(make_error(ErrorCode::invalid_argument, "\"values\" must be an array"));
  }
  return values;
}

// With "from_end", negative ones count from there.
std::size_t index_in(Place& list, JsonFields& fields, const char* key) {
  const std::int64_t index = fields.integer(key);
  const bool is_from_end = fields.boolean("from_end", false) && index < 0;
  return static_cast<std::size_t>(index) + (is_from_end ? list.parent.list(list.name).size() : 0);
}

Status set_register(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::reg, is_register);
  const Value value = fields.value("value");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.reg(place.name, place.type).set(value);
}

Status clear_register(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::reg, is_register);
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.reg(place.name, place.type).clear();
}

Status add_to_counter(Scope& scope, JsonFields& fields) {
  Place place =
      place_of(scope, fields, Type::counter, is_one_of<Type::counter, Type::bounded_counter>);
  const std::int64_t amount = fields.integer("amount", 1);
  if (auto taken = fields.finish(); !taken) return taken;
  if (is_counter(place.type)) return place.parent.counter(place.name).add(amount);
  BoundedCounterRef counter = place.parent.bounded_counter(place.name);
  const bool takes = amount < 0 && amount != std::numeric_limits<std::int64_t>::min();
  return takes ? counter.decrement(-amount) : counter.increment(amount);
}

Status reset_counter(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::counter, is_counter);
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.counter(place.name).reset();
}

Status set_flag(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::enable_flag, is_flag);
  const bool on = fields.boolean("on");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.flag(place.name, place.type).set(on);
}

Status include_element(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::set, is_set);
  const Value value = fields.value("value");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.set(place.name, place.type).add(value);
}

Status exclude_element(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::set, is_set);
  const Value value = fields.value("value");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.set(place.name, place.type).remove(value);
}

Status push_to_list(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::list, is_list_or_log);
  if (place.type == Type::log) {
    const std::vector<Value> values = one_or_more(fields);
    if (auto taken = fields.finish(); !taken) return taken;
    return place.parent.log(place.name).append(values);
  }
  nlohmann::json one;
  const nlohmann::json& values = elements(fields, one);
  if (auto taken = fields.finish(); !taken) return taken;
  ListRef list = place.parent.list(place.name);
  return insert_json(scope.request.transaction, list, list.size(), values);
}

Status insert_into_list(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::list, is_list);
  const std::size_t index = index_in(place, fields, "index");
  nlohmann::json one;
  const nlohmann::json& values = elements(fields, one);
  if (auto taken = fields.finish(); !taken) return taken;
  return insert_json(scope.request.transaction, place.parent.list(place.name), index, values);
}

Status move_in_list(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::list, is_list);
  const std::size_t from = index_in(place, fields, "from");
  const std::size_t to = index_in(place, fields, "to");
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.list(place.name).move(from, to);
}

Status erase_from_list(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::list, is_list);
  const std::size_t index = index_in(place, fields, "index");
  const std::size_t count = fields.has("count") ? position(fields, "count") : 1;
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.list(place.name).remove(index, count);
}

Status pop_from_list(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::list, is_list);
  const std::int64_t index = fields.integer("index", -1);
  if (auto taken = fields.finish(); !taken) return taken;
  ListRef list = place.parent.list(place.name);
  OperationResult& result = scope.request.results.emplace_back();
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

Status create_container(Scope& scope, JsonFields& fields) {
  Place place =
      place_of(scope, fields, Type::map, is_one_of<Type::map, Type::list, Type::log, Type::text>);
  if (auto taken = fields.finish(); !taken) return taken;
  if (place.type == Type::list) return place.parent.list(place.name).create();
  if (place.type == Type::log) return place.parent.log(place.name).create();
  if (place.type == Type::text) return place.parent.text(place.name).create();
  return place.parent.map(place.name).create();
}

Status delete_name(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::map, is_any);
  if (auto taken = fields.finish(); !taken) return taken;
  for (std::uint8_t type = 1; is_known_type(type); ++type) {
    if (auto gone = place.parent.remove(place.name, static_cast<Type>(type)); !gone) return gone;
  }
  return {};
}

Status remove_child(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::map, is_any);
  if (auto taken = fields.finish(); !taken) return taken;
  return place.parent.remove(place.name, place.type);
}

Status import_json(Scope& scope, JsonFields& fields) {
  const Path path = fields.path_or_root("path");
  const nlohmann::json& json = fields.any("json");
  const bool remove_missing = fields.boolean("remove_missing", true);
  if (auto taken = fields.finish(); !taken) return taken;
  if (auto free = check_not_reserved(scope, path); !free) return free;
  return from_json(scope.request.transaction, scope.map, path, json, remove_missing);
}

// Whatever is at the path says `value` afterwards. Where nothing is, a register, a list or a map
// comes to be, or what the path says.
Status put(Scope& scope, JsonFields& fields) {
  const auto named = NamedPath::parse(fields.string("path"));
  if (!fields.ok()) return fields.finish();
  if (!named) return named.error();
  const Path& path = named->path();
  if (path.is_root()) {
    const nlohmann::json& value = fields.any("value");
    if (auto taken = fields.finish(); !taken) return taken;
    return from_json(scope.request.transaction, scope.map, path, value, true);
  }
  const Type type = path.type();
  if (is_register(type)) return set_register(scope, fields);
  Place place = place_of(scope, fields, Type::map, is_any);
  if (is_flag(type)) {
    const bool on = fields.boolean("value");
    if (auto taken = fields.finish(); !taken) return taken;
    return place.parent.flag(place.name, type).set(on);
  }
  if (is_counter(type)) {
    const std::int64_t number = fields.integer("value");
    if (auto taken = fields.finish(); !taken) return taken;
    return place.parent.counter(place.name).set(number);
  }
  if (type == Type::text && !place.parent.contains(place.name, type)) {
    const std::string text = fields.string("value");
    if (auto taken = fields.finish(); !taken) return taken;
    TextRef fresh = place.parent.text(place.name);
    if (auto made = fresh.create(); !made) return made;
    return fresh.insert(0, text);
  }
  if (type == Type::bounded_counter && !place.parent.contains(place.name, type)) {
    const std::int64_t number = fields.integer("value");
    if (auto taken = fields.finish(); !taken) return taken;
    return place.parent.bounded_counter(place.name).increment(number);
  }
  if (named->is_typed() && !is_map(type) && !is_list(type) && type != Type::text &&
      type != Type::bounded_counter) {
    fields.fail(make_error(ErrorCode::wrong_type,
                           "put cannot create a " + std::string(to_string(type)) +
                               "; omit the type from the path to update an existing one",
                           path.to_string()));
  }
  const nlohmann::json& value = fields.any("value");
  if (auto taken = fields.finish(); !taken) return taken;
  return put_json(scope.request.transaction, place.parent, place.name, value);
}

Status apply_when(Scope& scope, JsonFields& fields) {
  const nlohmann::json& conditions = fields.array("if");
  const nlohmann::json& operations = fields.array("ops");
  const nlohmann::json* otherwise = fields.has("else") ? &fields.array("else") : nullptr;
  if (auto taken = fields.finish(); !taken) return taken;
  const auto unmet = scope.request.reading.first_unmet(scope.map, conditions);
  if (!unmet) return unmet;
  if (!*unmet) return apply_all(scope, operations);
  return otherwise ? apply_all(scope, *otherwise) : Status();
}

Status apply_within_element(Scope& scope, JsonFields& fields) {
  Place place = place_of(scope, fields, Type::list, is_list);
  const std::size_t index = index_in(place, fields, "index");
  const nlohmann::json& operations = fields.any("ops");
  if (auto taken = fields.finish(); !taken) return taken;
  Result<MapRef> map = place.parent.list(place.name).map(index);
  if (!map) return std::move(map).error();
  return apply_all({scope.request, *map, false}, operations);
}

constexpr NamedOperation known_operations[] = {
    {"set", set_register},
    {"clear", clear_register},
    {"add", add_to_counter},
    {"reset", reset_counter},
    {"flag", set_flag},
    {"include", include_element},
    {"exclude", exclude_element},
    {"push", push_to_list},
    {"insert", insert_into_list},
    {"move", move_in_list},
    {"erase", erase_from_list},
    {"within", apply_within_element},
    {"put", put},
    {"create", create_container},
    {"pop", pop_from_list},
    {"delete", delete_name},
    {"when", apply_when},
    {"remove", remove_child},
    {"import", import_json},
};

Status apply_operation(Scope& scope, const nlohmann::json& json, std::size_t number) {
  JsonFields fields(json, "operation " + std::to_string(number));
  const std::string name = fields.string("op");
  if (!fields.ok()) return fields.finish();
  using Group = std::span<const NamedOperation>;
  const Group groups[] = {known_operations, typed_operations(),
                          scope.is_root ? expiry_operations() : Group(),
                          scope.is_root ? agent_operations() : Group()};
  for (const Group group : groups) {
    const auto found = std::ranges::find(group, name, &NamedOperation::first);
    if (found != group.end()) return found->second(scope, fields);
  }
  std::string all;
  for (const Group group : groups) {
    for (const auto& [known, operation] : group) all.append(all.empty() ? "" : ", ").append(known);
  }
  return make_error(ErrorCode::invalid_argument,
                    "operation " + std::to_string(number) + ": \"" + name +
                        "\" is not a valid operation here; expected one of " + all);
}

}  // namespace

Status apply_all(Scope scope, const nlohmann::json& operations) {
  if (!operations.is_array()) {
    return make_error(ErrorCode::invalid_argument, "\"ops\" must be an array of operations");
  }
  std::size_t number = 0;
  for (const nlohmann::json& operation : operations) {
    if (auto applied = apply_operation(scope, operation, ++number); !applied) return applied;
    if (scope.request.is_repeated) break;
  }
  return {};
}

Status apply_operations(Transaction& transaction, const nlohmann::json& operations,
                        OperationResults& results) {
  results.clear();
  Applying request{transaction, results};
  Status applied = apply_all({request, transaction.root(), true}, operations);
  if (request.is_repeated) transaction.rollback_to(0);
  if (request.is_repeated || !applied) results.clear();
  return applied;
}

Status apply_operations(Transaction& transaction, const nlohmann::json& operations) {
  OperationResults unread;
  return apply_operations(transaction, operations, unread);
}

nlohmann::json results_json(OperationResults results) {
  nlohmann::json all = nlohmann::json::array();
  for (OperationResult& result : results) all.push_back(std::move(result.value));
  return all;
}

}  // namespace rejoin::node
