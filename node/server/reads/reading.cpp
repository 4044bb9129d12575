#include "server/reads/reading.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "host/names.h"
#include "rejoin/api/causal_token.h"
#include "rejoin/crdt/expiry.h"
#include "rejoin/crdt/json.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/crdt/types/subtree.h"
#include "server/reads/typed_views.h"

namespace rejoin::node {

using nlohmann::json;

namespace {
constexpr std::size_t reading_bytes_max = 512u << 20;
constexpr std::size_t bytes_a_look = 64;  // what a name or a query counts for

// In name order, until `visit` returns false.
template <class Visit>
void for_each_picked_child(const MapView& map, const Query& query, const Visit& visit) {
  constexpr std::size_t page_children = 4096;
  for (std::string from = query.after ? *query.after + '\0' : "";;) {
    std::vector<Child> page = children_from(map, query.prefix, from, page_children);
    const bool is_last = page.size() < page_children;
    if (!is_last) from = page.back().name + '\0';
    for (Child& child : page) {
      if ((query.before && child.name >= *query.before) || !visit(std::move(child))) return;
    }
    if (is_last) return;
  }
}

// What a query for a type reads where nothing is, as the library's views do.
std::optional<json> empty_value(const Query& query) {
  if (!query.path.is_typed()) return std::nullopt;
  if (query.as == Query::As::size) return json(0);
  if (query.member) return json();
  if (query.as != Query::As::value) return std::nullopt;
  switch (query.path.path().type()) {
    case Type::map:
      return json::object();
    case Type::list:
    case Type::log:
    case Type::set:
    case Type::remove_wins_set:
    case Type::multi_register:
      return json::array();
    case Type::sorted_set:
      return sorted_set_to_json({});
    case Type::tree:
      return json{{"$tree", json::array()}};
    case Type::text:
      return json("");
    case Type::counter:
    case Type::bounded_counter:
      return json(0);
    case Type::enable_flag:
    case Type::disable_flag:
      return json(false);
    default:
      return std::nullopt;
  }
}

bool reads_as(Finding found, const Query& query, const json& wanted) {
  if (!found.type) {
    const std::optional<json> empty = empty_value(query);
    return empty && *empty == wanted;
  }
  const bool has_no_order = found.type == Type::set || found.type == Type::remove_wins_set;
  const json value = std::move(found).value();
  if (!has_no_order || !value.is_array() || !wanted.is_array()) return value == wanted;
  const auto texts = [](const json& elements) {
    std::set<std::string> all;
    for (const json& element : elements) all.insert(json_text(element));
    return all;
  };
  return texts(value) == texts(wanted);
}

bool has_changed(const MapView& root, const NamedPath& named, const Fields& condition) {
  if (condition.has("equals") || condition.has("exists")) {
    condition.fail("unchanged_since", R"(cannot be combined with "equals" or "exists")");
  }
  const Path& path = named.path();
  if (path.is_root()) condition.fail("path", "must name an entry of a map");
  const CausalToken token = require(CausalToken::parse(condition.text("unchanged_since")));
  return has_writes_beyond(root.at(path.parent()), path.steps().back().key.contents(), token.clock());
}
}  // namespace

// A child of a map, or the map itself where there is no name.
struct Reading::Cell {
  MapView parent;
  std::optional<std::string_view> name = std::nullopt;
  Type type = Type::map;

  MapView map() const { return name ? parent.map(*name) : parent; }

  View view() const {
    switch (type) {
      case Type::map:
        return map();
      case Type::list:
        return parent.list(*name);
      case Type::log:
        return parent.log(*name);
      case Type::text:
        return parent.text(*name);
      case Type::tree:
        return parent.tree(*name);
      case Type::sorted_set:
        return parent.sorted_set(*name);
      case Type::counter:
        return parent.counter(*name);
      case Type::bounded_counter:
        return parent.bounded_counter(*name);
      case Type::set:
      case Type::remove_wins_set:
        return parent.set(*name, type);
      case Type::enable_flag:
      case Type::disable_flag:
        return parent.flag(*name, type);
      default:
        return parent.reg(*name, type);
    }
  }

  std::optional<std::size_t> size() const {
    switch (type) {
      case Type::list:
        return parent.list(*name).size();
      case Type::log:
        return parent.log(*name).size();
      case Type::text:
        return parent.text(*name).size();
      case Type::tree:
        return parent.tree(*name).size();
      case Type::set:
      case Type::remove_wins_set:
        return parent.set(*name, type).size();
      default:
        return std::nullopt;
    }
  }

  std::optional<Cell> below(const NamedPath& named) const {
    const Path& path = named.path();
    if (path.is_root())
      return name || parent.exists() || parent.path().is_root() ? std::optional(*this)
                                                                : std::nullopt;
    if (type != Type::map) return std::nullopt;
    const MapView above = map().at(path.parent());
    const std::string_view last = path.steps().back().key.contents();
    const std::optional<Type> kind = above.type_of(last);
    if (!kind) return std::nullopt;
    // A float counter is stored as a map.
    const bool fits = !named.is_typed() || kind == path.type() || above.contains(last, path.type()) ||
                      (path.type() == Type::map && find_named(above, last).is_float_counter);
    if (!fits) return std::nullopt;
    return Cell{above, last, path.type() == Type::counter ? Type::counter : *kind};
  }
};

json Finding::value() && {
  if (excerpt) return excerpt->to_json();
  for (Finding& part : parts) {
    json& place = plain.is_object() ? plain[part.name] : plain.emplace_back();
    place = std::move(part).value();
  }
  return std::move(plain);
}

json element_json(const ListView& list, std::size_t index) {
  const Value value = *list.at(index);
  if (!value.is_null()) return value_to_json(value);
  const Result<MapView> map = list.map(index);
  return map ? Excerpt::of_view(*map).to_json() : json();
}

Result<Finding> Reading::find(const MapView& root, const Query& query) {
  return find_from({root}, query);
}

Result<Finding> Reading::find_from(const Cell& start, const Query& query) {
  if ((bytes_ += bytes_a_look) > reading_bytes_max) {
    return make_error(ErrorCode::limit_exceeded,
                      "a request can read at most 512 MiB; split it into several",
                      query.path.text());
  }
  Finding found;
  const std::optional<Cell> cell = start.below(query.path);
  if (!cell) return found;
  found.type = cell->type;
  if (Status described = describe(*cell, query, found); !described) return described.error();
  return found;
}

void Reading::copy(const View& view, Finding& found) {
  found.excerpt = Excerpt::of_view(view);
  bytes_ += found.excerpt->bytes();
}

Status Reading::describe(const Cell& cell, const Query& query, Finding& found) {
  using As = Query::As;
  const auto misfit = [&] {
    return make_error(ErrorCode::wrong_type,
                      "this query does not apply to a " + std::string(to_string(cell.type)),
                      cell.view().path().to_string());
  };
  const bool asks_for_members = query.as == As::value || query.as == As::size || query.member;
  if (cell.type == Type::sorted_set && asks_for_members && !query.picks_children()) {
    describe_members(cell.parent.sorted_set(*cell.name), query, found);
    return {};
  }
  if (query.picks_members()) return misfit();
  const bool is_part = query.slice != Slice() || query.picks_children();
  const bool asks_for_part = query.as == As::value && is_part;
  if (cell.type == Type::map && (asks_for_part || query.as == As::size || query.as == As::names)) {
    return describe_children(cell.map(), query, found);
  }
  if (query.picks_children()) return misfit();
  if (asks_for_part && (cell.type == Type::list || cell.type == Type::log)) {
    describe_elements(cell, query.slice, found);
    return {};
  }
  if (is_part && query.as != As::turns) return misfit();
  switch (query.as) {
    case As::type:
      found.plain = to_string(cell.type);
      return {};
    case As::value:
      copy(cell.view(), found);
      return {};
    case As::expiry:
      if (const auto time = expiry_of(cell.view())) found.plain = time->time_since_epoch().count();
      return {};
    case As::size:
      if (const auto size = cell.size()) found.plain = *size;
      break;
    case As::spans:
      if (cell.type == Type::text) found.plain = spans_json(cell.parent.text(*cell.name));
      break;
    case As::rights:
      if (cell.type == Type::bounded_counter)
        found.plain = rights_json(cell.parent.bounded_counter(*cell.name));
      break;
    default:
      if (cell.type == Type::map) found.plain = agent_view_json(cell.map(), query);
  }
  if (found.plain.is_null()) return misfit();
  // These looked at all of it.
  if (query.as != As::size || cell.type == Type::tree)
    bytes_ += Excerpt::of_view(cell.view()).bytes();
  return {};
}

// Memory is in proportion to the slice, and a slice from the front reads no further than its end.
Status Reading::describe_children(const MapView& map, const Query& query, Finding& found) {
  const Slice& slice = query.slice;
  std::deque<Child> children;  // the last ones that were counted
  std::size_t count = 0;
  for_each_picked_child(map, query, [&](Child child) {
    if (slice.from >= 0 && slice.to >= 0 && std::cmp_greater_equal(count, slice.to)) return false;
    bytes_ += bytes_a_look + child.name.size();
    ++count;
    if (query.as != Query::As::size) children.push_back(std::move(child));
    if (children.size() > count - slice.within(count).first) children.pop_front();
    return true;
  });
  const auto [from, to] = slice.within(count);
  if (query.as == Query::As::size) {
    found.plain = to - from;
    return {};
  }
  children.resize(to - from);
  static const Query itself;
  found.plain = query.as == Query::As::names ? json::array() : json::object();
  for (Child& child : children) {
    if (query.as == Query::As::names) {
      found.plain.push_back(std::move(child.name));
      continue;
    }
    auto part = find_from({map, child.name, child.type}, query.each ? *query.each : itself);
    if (!part) return part;
    part->name = std::move(child.name);
    if (part->type) found.parts.push_back(*std::move(part));
  }
  return {};
}

void Reading::describe_elements(const Cell& cell, const Slice& slice, Finding& found) {
  const ListView list = cell.parent.list(*cell.name);
  const LogView log = cell.parent.log(*cell.name);
  const auto [from, to] = slice.within(*cell.size());
  found.plain = json::array();
  for (std::size_t i = from; i < to; ++i) {
    const Value value = cell.type == Type::log ? log.at(i)->value : *list.at(i);
    bytes_ += sizeof(Finding) + value.contents().size();
    Finding& part = found.parts.emplace_back();
    part.plain = value_to_json(value);
    if (cell.type == Type::log || !value.is_null()) continue;
    if (const Result<MapView> map = list.map(i)) copy(*map, part);
  }
}

void Reading::describe_members(const SortedSetView& set, const Query& query, Finding& found) {
  if (query.member) {  // null if it is not one
    const std::optional<double> score = set.score(*query.member);
    if (!score) return;
    found.plain = query.as == Query::As::score
                      ? value_to_json(Value(*score))
                      : json(set.lower_bound(ScoredMember{*query.member, *score}));
    return;
  }
  const std::size_t first = query.min ? set.lower_bound(*query.min) : 0;
  const std::size_t last = std::max(first, query.max ? set.upper_bound(*query.max) : set.size());
  const auto [from, to] = query.slice.within(last - first);
  if (query.as == Query::As::size) {
    found.plain = to - from;
    return;
  }
  const std::vector<ScoredMember> members = set.range(first + from, first + to);
  for (const ScoredMember& one : members) bytes_ += bytes_a_look + one.member.contents().size();
  found.plain = sorted_set_to_json(members);
}

std::optional<std::string> Reading::first_unmet(const MapView& root, const json& conditions) {
  static const Shape shape = named_shape("condition");
  std::optional<std::string> unmet;
  std::size_t number = 0;
  for (const json& condition : conditions) {
    const Fields fields(condition, shape, {"condition", ++number});
    Query query = query_of(fields);
    if (fields.has("unchanged_since")) {
      if (!unmet && has_changed(root, query.path, fields)) unmet = query.path.text();
      continue;
    }
    const bool compares = fields.has_first_of("equals", "exists");
    if (unmet) continue;
    if (!compares) query.as = Query::As::type;
    Finding found = require(find(root, query));
    if (compares ? !reads_as(std::move(found), query, fields.any("equals"))
                 : found.type.has_value() != fields.boolean("exists")) {
      unmet = query.path.text();
    }
  }
  return unmet;
}

}  // namespace rejoin::node
