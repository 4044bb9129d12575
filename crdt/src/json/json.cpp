#include "rejoin/crdt/json.h"

#include <algorithm>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "json/arrays.h"
#include "json/excerpting.h"
#include "json/hidden_elements.h"
#include "json/sorted_sets.h"
#include "json/types.h"
#include "json/values.h"
#include "rejoin/crdt/assert.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/float_counter.h"
#include "types/assignments.h"
#include "types/expiry/timetable.h"
#include "types/replacement.h"
#include "types/tree/tree_index.h"
#include "types/view_access.h"
#include "values/utf8.h"

namespace rejoin {
namespace {

using nlohmann::json;

struct Manner {
  bool remove_missing;
  // Whether what contains something is made to stay when all of it is taken out again. It costs a
  // write each.
  bool keep_containers;
  bool is_in_new_element = false;  // where no write can be concurrent
};

Status write_map(MapRef map, const json& wanted, Manner manner);
Status write_list(ListRef list, const json& wanted, Manner manner);

// Where it has expired, it begins anew.
Status make_way_at(const View& view) {
  return make_way(*ViewAccess::store(view), ViewAccess::held_node(view));
}

// Makes a container be there until it is removed, also with nothing in it.
Status keep(const View& container) {
  Store& store = *ViewAccess::store(container);
  const NodeIndex at = ViewAccess::node(container);
  if (at == NodeTree::root || !std::get<Entries>(store.tree.node(at).cell).empty()) return {};
  if (Status fits = store.writes.check_writable(at); !fits.ok()) return fits;
  store.writes.put(at, Value());
  return {};
}

// Inserts `count` elements of `wanted`: all as one run, then what is in those that are no scalars.
Status insert_elements(ListRef list, std::size_t at, const json& wanted, std::size_t first,
                       std::size_t count, Manner manner) {
  std::vector<Value> run(count);
  std::vector<std::size_t> containers;
  for (std::size_t i = 0; i < count; ++i) {
    if (!is_scalar(wanted[first + i])) {
      containers.push_back(i);
      continue;
    }
    Result<Value> value = value_from_json(wanted[first + i]);
    if (!value.ok()) return std::move(value).error();
    run[i] = *std::move(value);
  }
  if (containers.empty()) return list.insert(at, run);
  Store& store = *ViewAccess::store(list);
  Dot element = store.writes.next_dot();
  const Sequence begin = element.sequence;
  if (Status status = list.insert(at, run); !status.ok()) return status;
  const NodeIndex place = ViewAccess::node(list);
  manner.remove_missing = manner.is_in_new_element = true;
  for (const std::size_t i : containers) {
    const json& one = wanted[first + i];
    element.sequence = begin + i;
    const NodeIndex map = store.writes.element_map(place, element);
    Status status;
    if (one.is_array()) {
      const NodeRef nested = store.tree.ref(store.writes.list_in_element(map));
      status = write_list(ListRef(&store, nested, Type::list), one, manner);
    } else {
      const MapRef ref(&store, store.tree.ref(map), Type::map);
      status = keep(ref);
      if (status.ok()) status = write_map(ref, one, manner);
    }
    if (!status.ok()) return status;
  }
  return {};
}

Status edit_list(ListRef list, const ArrayEdit& edit, const json& wanted, Manner manner) {
  const std::size_t front = edit.front;
  const std::vector<bool>& used = edit.is_kept;
  const std::vector<ElementOrigin>& from = edit.origins;
  const std::size_t n = used.size();
  const std::size_t m = from.size();
  constexpr std::size_t none = ElementOrigin::none;
  for (const std::size_t j : edit.updated) {
    REJOIN_TRY_ASSIGN(const MapRef element, list.map(front + from[j].element));
    REJOIN_TRY(write_map(element, wanted[front + j], {true, manner.keep_containers}));
  }
  if (edit.removes()) REJOIN_TRY(keep(list));  // others may take out the rest meanwhile
  for (std::size_t end = n; end > 0;) {
    std::size_t begin = end;
    while (begin > 0 && !used[begin - 1]) --begin;
    if (Status status = list.remove(front + begin, end - begin); !status.ok()) return status;
    end = begin - std::min<std::size_t>(begin, 1);
  }
  // What is between now, by its old index. Up to `at` it is as wanted, but for what is moved later.
  std::vector<std::size_t> now;
  for (std::size_t i = 0; i < n; ++i) {
    if (used[i]) now.push_back(i);
  }
  const auto place = [&](std::size_t i) { return now.begin() + static_cast<std::ptrdiff_t>(i); };
  std::size_t at = 0;
  for (std::size_t j = 0; j < m; ++j) {
    const ElementOrigin origin = from[j];
    Status status;
    if (origin.element == none) {
      std::size_t count = 1;
      while (j + count < m && from[j + count].element == none) ++count;
      status = insert_elements(list, front + at, wanted, front + j, count, manner);
      now.insert(place(at), count, none);
      at += count;
      j += count - 1;
    } else if (origin.stays) {
      while (now[at] != origin.element) ++at;
      ++at;
    } else {
      const auto held = std::find(now.begin(), now.end(), origin.element);
      const auto index = static_cast<std::size_t>(held - now.begin());
      if (index >= at) ++at;
      status = list.move(front + index, front + at - 1);
      now.erase(held);
      now.insert(place(at - 1), origin.element);
    }
    if (!status.ok()) return status;
  }
  return {};
}

Status write_list(ListRef list, const json& wanted, Manner manner) {
  Store& store = *ViewAccess::store(list);
  const NodeIndex cell = ViewAccess::held_node(list);
  REJOIN_TRY(remove_overruled(store, cell));
  const bool is_new = store.tree.node(cell).live == 0;
  const std::size_t size = list.size();
  ArrayEdit edit;
  if (size > 0) edit = plan_edit(excerpt_of(store, cell).to_json(), wanted);
  const int changes = (edit.inserts() ? 1 : 0) + (edit.removes() ? 1 : 0) + (edit.moves() ? 1 : 0);
  const bool replaces =
      (is_new || changes > 1) && !has_objects(wanted) && !holds_records(store, cell);
  const bool inserts = size == 0 ? !wanted.empty() : edit.inserts() || replaces;
  const bool is_recorded = inserts && manner.keep_containers && !manner.is_in_new_element;
  const Sequence first = store.writes.next_dot().sequence;
  if (size > 0 && !replaces) {
    REJOIN_TRY(edit_list(list, edit, wanted, manner));
  } else {
    if (!is_recorded && (wanted.empty() || manner.keep_containers)) REJOIN_TRY(keep(list));
    if (inserts) REJOIN_TRY(insert_elements(list, 0, wanted, 0, wanted.size(), manner));
    if (size > 0) REJOIN_TRY(list.remove(wanted.size(), size));
  }
  if (!is_recorded) return {};
  REJOIN_TRY(store.writes.check_writable(cell));
  record_assignment(store, cell, first,
                    replaces ? AssignmentKind::replacement : AssignmentKind::edit);
  return {};
}

// Replaces what lies between the longest common beginning and end.
Status write_text(TextRef text, std::string_view wanted) {
  const auto inside = [](std::string_view s, std::size_t i) {
    return i < s.size() && is_utf8_continuation(s[i]);
  };
  const std::string current = text.to_string();
  const std::size_t shorter = std::min(current.size(), wanted.size());
  std::size_t front = 0;
  while (front < shorter && current[front] == wanted[front]) ++front;
  while (inside(current, front) || inside(wanted, front)) --front;
  std::size_t back = 0;
  while (back < shorter - front &&
         current[current.size() - 1 - back] == wanted[wanted.size() - 1 - back]) {
    ++back;
  }
  while (inside(current, current.size() - back) || inside(wanted, wanted.size() - back)) --back;
  const std::size_t at = count_code_points(wanted.substr(0, front));
  const std::size_t gone =
      count_code_points(std::string_view(current).substr(front, current.size() - back - front));
  if (wanted.empty()) {
    if (Status status = keep(text); !status.ok()) return status;
  }
  if (Status status = text.remove(at, gone); !status.ok()) return status;
  return text.insert(at, wanted.substr(front, wanted.size() - back - front));
}

// True when `wanted` goes on where `log` ends: a log keeps what it has.
bool extends_log(const LogView& log, const std::vector<Value>& wanted) {
  const std::vector<Value> current = log.values();
  return current.size() <= wanted.size() &&
         std::equal(current.begin(), current.end(), wanted.begin());
}

Status write_log(LogRef log, const std::vector<Value>& wanted) {
  const auto known = static_cast<std::ptrdiff_t>(log.size());
  return log.append(std::vector<Value>(wanted.begin() + known, wanted.end()));
}

Status write_set(SetRef set, const std::vector<Value>& wanted) {
  const std::set<Value> kept(wanted.begin(), wanted.end());
  for (const Value& element : set.elements()) {
    if (kept.contains(element)) continue;
    if (Status status = keep(set); !status.ok()) return status;
    if (Status status = set.remove(element); !status.ok()) return status;
  }
  for (const Value& element : wanted) {
    if (set.contains(element)) continue;
    if (Status status = set.add(element); !status.ok()) return status;
  }
  return {};
}

Status write_bounded_counter(BoundedCounterRef counter, std::int64_t wanted) {
  std::int64_t difference = 0;
  if (__builtin_sub_overflow(wanted, counter.value(), &difference) ||
      difference == std::numeric_limits<std::int64_t>::min()) {
    return make_error(ErrorCode::out_of_range,
                      "a single change to a counter must fit in 64 bits (signed)");
  }
  return difference < 0 ? counter.decrement(-difference) : counter.increment(difference);
}

bool is_distinct(std::vector<Value> values) {
  std::sort(values.begin(), values.end());
  return std::adjacent_find(values.begin(), values.end()) == values.end();
}

// Empty where there is none.
std::string child_at(const TreeRef& tree, const std::string& parent, std::size_t at) {
  if (const TreeIndex* known = TreeIndex::of(*ViewAccess::store(tree), ViewAccess::node(tree))) {
    return at < known->child_count(parent) ? std::string(known->child(parent, at)) : "";
  }
  const std::vector<std::string> siblings = tree.children(parent);
  return at < siblings.size() ? siblings[at] : "";
}

// The array of from_tree(). Nodes are created, moved and, where asked, removed; each stands where
// the array has it.
Status write_tree(TreeRef tree, const json& wanted, Manner manner) {
  if (wanted.empty() || (manner.keep_containers && !tree.exists())) {
    if (Status status = keep(tree); !status.ok()) return status;
  }
  std::map<std::string, std::size_t> placed;  // children by parent
  std::set<std::string> names;
  for (const json& node : wanted) {
    const auto text = [&](const char* member) -> std::optional<std::string> {
      const auto it = node.find(member);
      if (it == node.end() || !it->is_string()) return std::nullopt;
      return it->get<std::string>();
    };
    const std::optional<std::string> name = node.is_object() ? text("name") : std::nullopt;
    if (!name || name->empty() || (node.contains("parent") && !text("parent")) ||
        (node.contains("properties") && !node["properties"].is_object())) {
      return make_error(ErrorCode::wrong_type,
                        "a tree must be written as an array of objects, each with a \"name\" and "
                        "optionally a \"parent\" (a name) and \"properties\" (an object)",
                        tree.path().to_string());
    }
    if (!names.insert(*name).second) {
      return make_error(ErrorCode::invalid_argument,
                        "the tree contains the node \"" + *name + "\" twice",
                        tree.path().to_string());
    }
    const std::string parent = text("parent").value_or("");
    const std::size_t at = placed[parent]++;
    if (child_at(tree, parent, at) != *name) {
      Status status =
          tree.contains(*name) ? tree.move(*name, parent, at) : tree.create(*name, parent, at);
      if (!status.ok()) return status;
    }
    const json properties = node.value("properties", json::object());
    if (properties.empty() && !tree.properties(*name).exists()) continue;
    Status status = write_map(tree.properties(*name), properties, manner);
    if (!status.ok()) return status;
  }
  for (const TreeItem& item : tree.items()) {
    if (!manner.remove_missing || names.contains(item.name) || !tree.contains(item.name)) continue;
    if (Status status = keep(tree); !status.ok()) return status;
    if (Status status = tree.remove(item.name); !status.ok()) return status;
  }
  return {};
}

Status write_as(MapRef map, const std::string& name, Type type, const json& wanted, Manner manner) {
  switch (type) {
    case Type::map:
      return write_map(map.map(name), wanted, manner);
    case Type::list:
      return write_list(map.list(name), wanted, manner);
    case Type::log:
    case Type::set:
    case Type::remove_wins_set: {
      Result<std::vector<Value>> values = to_values(wanted);
      if (!values.ok()) return std::move(values).error();
      return type == Type::log ? write_log(map.log(name), *values)
                               : write_set(map.set(name, type), *values);
    }
    case Type::text:
      return write_text(map.text(name), wanted.get<std::string>());
    case Type::tree:
      return write_tree(map.tree(name), wanted[tree_member], manner);
    case Type::sorted_set: {
      const SortedSetRef set = map.sorted_set(name);
      if (Status status = keep(set); !status.ok()) return status;
      return write_sorted_set(set, *scored_members_of(wanted));
    }
    default:
      break;
  }
  Result<Value> value = value_from_json(type == Type::multi_register ? wanted[0] : wanted);
  if (!value.ok()) return std::move(value).error();
  if (type == Type::counter) return map.counter(name).set(value->as_integer());
  if (type == Type::bounded_counter) {
    return write_bounded_counter(map.bounded_counter(name), value->as_integer());
  }
  if (type == Type::enable_flag || type == Type::disable_flag) {
    return map.flag(name, type).set(value->as_bool());
  }
  return map.reg(name, type).set(*value);
}

// Returns nothing unless a float counter would show this number unchanged.
std::optional<FixedDecimal> decimal_from_json(const json& wanted) {
  if (!wanted.is_number()) return std::nullopt;
  const std::optional<FixedDecimal> number = FixedDecimal::of(wanted.get<double>());
  if (!number) return std::nullopt;
  const bool is_exact = wanted.is_number_float() ? number->to_double() == wanted.get<double>()
                                                 : number->to_string() == wanted.dump();
  return is_exact ? number : std::nullopt;
}

// The type that the name keeps, if that can hold `wanted`.
Type type_to_keep(MapRef map, const std::string& name, Type shown, const json& wanted) {
  const Type type = type_for(wanted, shown);
  if (type == Type::set || type == Type::remove_wins_set || type == Type::log) {
    const Result<std::vector<Value>> values = to_values(wanted);
    const bool fits = values.ok() && (type == Type::log ? extends_log(map.log(name), *values)
                                                        : is_distinct(*values));
    return fits ? type : Type::list;
  }
  if (type == Type::max_register || type == Type::min_register) {
    // Such a register moves in one direction only; where it may not follow, a plain one takes over.
    const Result<Value> value = value_from_json(wanted);
    const std::optional<Value> current = map.reg(name, type).get();
    if (!value.ok() || !current) return type;
    const auto order = compare_numerically(*value, *current);
    return (type == Type::max_register ? order <= 0 : order >= 0) ? Type::reg : type;
  }
  return type == Type::enable_flag && wanted == false ? Type::reg : type;  // it would be absent
}

// Whether assigning what it already shows would still end a conflict.
bool has_siblings(const Store& store, const Name& name) {
  if (name.is_counter()) return name.number_cells().assignments(store).size() > 1;
  const Node& node = store.tree.node(name.cell());
  return node.type == Type::reg && std::get<Entries>(node.cell).size() > 1;
}

Status write_child(MapRef map, const std::string& key, const Name& name, const json& wanted,
                   Manner manner) {
  Store& store = *ViewAccess::store(map);
  const std::optional<Type> shown = name.type();
  if (!shown) {
    REJOIN_TRY(vacate(store, name));
    return write_as(map, key, type_for(wanted, {}), wanted, manner);
  }
  REJOIN_TRY(end_conflict(store, name));
  if (name.is_counter() && name.number_cells().fractions != no_node) {
    if (const std::optional<FixedDecimal> number = decimal_from_json(wanted)) {
      FloatCounterRef counter(map.map(key));
      const bool is_so = number->to_double() == counter.value() && !has_siblings(store, name);
      return is_so ? Status() : counter.set(*number);
    }
  }
  // Maps and lists find out for themselves what differs.
  if (shown != Type::map && shown != Type::list && !has_siblings(store, name) &&
      is_same(excerpt_of(store, name.cell()).to_json(), wanted)) {
    return {};
  }
  const Type type = type_to_keep(map, key, *shown, wanted);
  if (type != shown) REJOIN_TRY(vacate(store, name));
  return write_as(map, key, type, wanted, manner);
}

// Any name of a map; the error says where.
Status write_name(MapRef map, const std::string& name, bool is_new, const json& wanted,
                  Manner manner) {
  const Store& store = *ViewAccess::store(map);
  if (store.expiries.is_any_due()) {
    if (Status made = make_way_at(map.map(name)); !made.ok()) return made;
  }
  const Name now(store, is_new ? no_node : ViewAccess::held_node(map), Value(name));
  Status status = write_child(map, name, now, wanted, manner);
  if (status.ok() || !status.error().where.empty()) return status;
  Error error = std::move(status).error();
  error.where = map.path().child(now.type().value_or(type_for(wanted, {})), name).to_string();
  return error;
}

Status write_map(MapRef map, const json& wanted, Manner manner) {
  if (Status made = make_way_at(map); !made.ok()) return made;
  Store& store = *ViewAccess::store(map);
  const NodeIndex at = ViewAccess::node(map);
  if (!wanted.empty() && store.tree.depth_of(at) >= limits::path_depth_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "the JSON is nested more than " + std::to_string(limits::path_depth_max) +
                          " levels below the root",
                      map.path().to_string());
  }
  // What the system keeps in a space stays, whether the JSON has it, as an export does, or not.
  const auto is_reserved = [&](const std::string& name) {
    return at == NodeTree::root && (name == "rejoin.erasures" || name == "rejoin.attachments" ||
                                    name == "rejoin.indexes" || is_hidden_name(name));
  };
  const std::uint32_t live = store.tree.node(at).live;
  const bool is_empty = live == (store.tree.is_live(store.tree.node(at)) ? 1u : 0u);
  // An element that is a list becomes a map by this.
  bool stays = wanted.empty() || (!map.exists() && manner.keep_containers) ||
               store.cells.list_of_element(at) != no_node;
  if (manner.remove_missing && !is_empty) {
    for (const Child& child : map.children()) {
      if (wanted.contains(child.name) || is_reserved(child.name)) continue;
      stays = true;  // others may take out the rest meanwhile
      if (Status status = map.remove(child.name); !status.ok()) return status;
    }
  }
  if (stays) {
    if (Status status = keep(map); !status.ok()) return status;
  }
  for (auto it = wanted.begin(); it != wanted.end(); ++it) {
    if (is_reserved(it.key())) continue;
    Status status = write_name(map, it.key(), is_empty, it.value(), manner);
    if (!status.ok()) return status;
  }
  return {};
}

// Nothing is left of writes that fail. Where they are too many for one transaction, they are tried
// without those that can be spared.
template <class Write>
Status whole_or_nothing(Transaction& transaction, bool remove_missing, Write write) {
  const std::size_t before = transaction.savepoint();
  Status status = write(Manner{remove_missing, true});
  if (status.ok()) return status;
  transaction.rollback_to(before);
  if (status.error().code != ErrorCode::limit_exceeded) return status;
  status = write(Manner{remove_missing, false});
  if (!status.ok()) transaction.rollback_to(before);
  return status;
}

}  // namespace

Status from_json(Transaction& transaction, const Path& path, const nlohmann::json& json,
                 bool remove_missing) {
  return from_json(transaction, transaction.root(), path, json, remove_missing);
}

Status from_json(Transaction& transaction, MapRef above, const Path& path,
                 const nlohmann::json& json, bool remove_missing) {
  Path whole = above.path();
  for (const Step& step : path.steps()) {
    if (step.type != Type::map || !step.key.is_string()) {
      return make_error(ErrorCode::invalid_argument,
                        "JSON can only be imported into a map whose ancestors are all maps",
                        path.to_string());
    }
    whole = whole.child(step.type, step.key);
  }
  if (!json.is_object()) {
    return make_error(
        ErrorCode::wrong_type,
        std::string("only a JSON object can be imported, got type ") + json.type_name(),
        whole.to_string());
  }
  return whole_or_nothing(transaction, remove_missing, [&](Manner manner) -> Status {
    const MapRef map = above.at(path);
    REJOIN_TRY(make_way_at(map));
    if (remove_missing && !path.is_root() && ViewAccess::by_name(map)) {
      Store& store = *ViewAccess::store(map);
      const Name name(store, ViewAccess::held_node(map));
      if (name.type() != Type::map) REJOIN_TRY(vacate(store, name));
    }
    REJOIN_TRY(ViewAccess::begin_writing(map));
    return write_map(map, json, manner);
  });
}

Status put_json(Transaction& transaction, MapRef map, const std::string& name,
                const nlohmann::json& json) {
  return whole_or_nothing(transaction, true, [&](Manner manner) -> Status {
    REJOIN_TRY(ViewAccess::begin_writing(map));
    return write_name(map, name, false, json, manner);
  });
}

Status insert_json(Transaction& transaction, ListRef list, std::size_t index,
                   const nlohmann::json& elements) {
  REJOIN_ASSERT(elements.is_array());
  return whole_or_nothing(transaction, true, [&](Manner manner) -> Status {
    REJOIN_TRY(ViewAccess::begin_writing(list));
    REJOIN_TRY(remove_overruled(*ViewAccess::store(list), ViewAccess::held_node(list)));
    if (manner.keep_containers && !list.exists() && index == 0) {
      if (Status status = keep(list); !status.ok()) return status;
    }
    return insert_elements(list, index, elements, 0, elements.size(), manner);
  });
}

Status set_json(Transaction& transaction, ListRef list, std::size_t index,
                const nlohmann::json& json) {
  if (is_scalar(json) || index >= list.size()) {
    REJOIN_TRY_ASSIGN(const Value value, is_scalar(json) ? value_from_json(json) : Value());
    return list.set(index, value);
  }
  return whole_or_nothing(transaction, true, [&](Manner manner) -> Status {
    REJOIN_TRY(ViewAccess::begin_writing(list));
    const Result<ListRef> nested = list.list(index);
    if (nested && json.is_array()) return write_list(*nested, json, manner);
    const Result<MapRef> map = list.map(index);
    if (map && !nested && is_update_of(Excerpt::of_view(*map).to_json(), json, true)) {
      return write_map(*map, json, manner);
    }
    REJOIN_TRY(insert_elements(list, index + 1, nlohmann::json::array({json}), 0, 1, manner));
    return list.remove(index);
  });
}

}  // namespace rejoin
