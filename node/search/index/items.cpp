#include "search/index/items.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <functional>
#include <list>
#include <map>

#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/json.h"

namespace rejoin::node::search {
namespace {

using nlohmann::json;

constexpr std::size_t text_bytes_max = 1U << 20;
constexpr std::size_t json_depth_max = 300;

static_assert(std::endian::native == std::endian::little, "embeddings are copied as they are");

// Also for the objects by which JSON represents bytes and unusual numbers.
std::optional<Value> scalar_of(const json& node) {
  if (node.is_array() || (node.is_object() && node.size() != 1)) return std::nullopt;
  Result<Value> value = value_from_json(node);
  if (!value) return std::nullopt;
  if (!value->is_bytes() || node.contains("$bytes")) return *std::move(value);
  if (node.is_number()) return Value(node.get<double>());
  const std::string digits = json_text(node);
  double number = NAN;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return Value(number);
}

// Follows selectors through JSON, and parses each string that contains JSON only once.
class Selection {
 public:
  using Visitor = std::function<void(const json&)>;

  void visit(const Part& part, const Selector& selector, const Visitor& visitor) {
    const auto steps = std::span(selector.steps).subspan(part.steps_taken);
    const auto* value = std::get_if<Value>(&part.content);
    const json* start = nullptr;
    if (value != nullptr && value->is_string() && (!steps.empty() || selector.is_deep)) {
      start = parsed(value->as_string());
    }
    if (start == nullptr && value != nullptr) start = &kept_.emplace_back(value_to_json(*value));
    if (const auto* excerpt = std::get_if<Excerpt>(&part.content)) {
      start = &kept_.emplace_back(excerpt->to_json());
    }
    if (start != nullptr) descend(*start, steps, selector.is_deep, visitor);
  }

 private:
  // Null unless the text is a JSON object or array.
  const json* parsed(std::string_view text) {
    const auto [known, is_new] = parsed_.try_emplace(text.data());
    const std::size_t first = text.find_first_not_of(" \t\r\n");
    if (is_new && first != std::string_view::npos && (text[first] == '{' || text[first] == '[') &&
        !parse_json_into(text, known->second, json_depth_max)) {
      known->second = nullptr;
    }
    return known->second.is_null() ? nullptr : &known->second;
  }

  void descend(const json& node, std::span<const Selector::Step> steps, bool is_deep,
               const Visitor& visitor) {
    if (node.is_string() && (!steps.empty() || is_deep)) {
      const json* inner = parsed(node.get_ref<const std::string&>());
      if (inner != nullptr) return descend(*inner, steps, is_deep, visitor);
    }
    if (steps.empty()) return visitor(node);
    const Selector::Step& step = steps.front();
    if (step.is_any && node.is_structured()) {
      for (const json& child : node) descend(child, steps.subspan(1), is_deep, visitor);
    } else if (const auto child = node.find(step.name); child != node.end()) {
      descend(*child, steps.subspan(1), is_deep, visitor);
    }
  }

  std::map<const char*, json> parsed_;
  std::list<json> kept_;  // so that no address in parsed_ is reused
};

void add_terms(const std::string& field, const json& node, bool is_deep,
               std::vector<std::string>& terms) {
  if (const auto scalar = scalar_of(node)) {
    if (std::string term = term_of(field, *scalar); !term.empty()) terms.push_back(std::move(term));
  } else if (is_deep && node.is_object()) {
    for (auto member = node.begin(); member != node.end(); ++member) {
      if (field.size() + member.key().size() >= field_name_bytes_max) continue;
      add_terms(std::string(field).append(".").append(member.key()), *member, true, terms);
    }
  } else if (!is_deep && node.is_array()) {
    for (const json& element : node) add_terms(field, element, false, terms);
  }
}

void add_text(const json& node, std::string& text) {
  if (text.size() >= text_bytes_max) return;
  if (node.is_string()) {
    if (!text.empty()) text += '\n';
    const std::string_view all = node.get_ref<const std::string&>();
    const std::string_view fitting = all.substr(0, text_bytes_max - text.size());
    text += fitting.substr(0, valid_utf8_bytes(fitting));
  } else if (node.is_structured() && !scalar_of(node)) {
    for (const json& child : node) add_text(child, text);
  }
}

void add_vector(std::span<float> vector, std::size_t dimensions, IndexData& data) {
  if (data.problem.empty()) data.problem = normalize(vector, dimensions);
  data.vectors.insert(data.vectors.end(), vector.begin(), vector.end());
}

// Any number of vectors, optionally after their number of dimensions. As a float, that number
// would be subnormal.
void add_packed_vectors(std::string_view bytes, std::size_t dimensions, IndexData& data) {
  if (bytes.size() % sizeof(float) != 0) {
    data.problem = "the bytes of the embedding are not a whole number of 32-bit floats";
    return;
  }
  if (bytes.empty()) return;
  std::vector<float> numbers(bytes.size() / sizeof(float));
  std::memcpy(numbers.data(), bytes.data(), bytes.size());
  std::span<float> rest = numbers;
  std::size_t each = rest.size() % dimensions == 0 ? dimensions : rest.size();
  if (const auto count = std::bit_cast<std::uint32_t>(rest[0]); count > 0 && count <= 0xFFFF) {
    each = count;
    rest = rest.subspan(1);
  }
  while (!rest.empty()) {
    each = std::min(each, rest.size());
    add_vector(rest.first(each), dimensions, data);
    rest = rest.subspan(each);
  }
}

void add_vectors(const json& node, std::size_t dimensions, IndexData& data) {
  if (node.empty()) return;  // null too
  if (const auto scalar = scalar_of(node); scalar && scalar->is_bytes()) {
    return add_packed_vectors(scalar->as_bytes(), dimensions, data);
  }
  if (!node.is_array()) {
    data.problem = "the embedding is neither an array of numbers nor bytes";
  } else if (node.front().is_array() || node.front().contains("$bytes")) {
    for (const json& one : node) add_vectors(one, dimensions, data);
  } else {
    std::vector<float> numbers;
    numbers.reserve(node.size());
    for (const json& one : node) numbers.push_back(one.is_number() ? one.get<float>() : NAN);
    add_vector(numbers, dimensions, data);
  }
}

}  // namespace

std::string normalize(std::span<float> vector, std::size_t dimensions) {
  if (vector.size() != dimensions) {
    return "the embedding has " + std::to_string(vector.size()) +
           " dimensions, but the index has " + std::to_string(dimensions);
  }
  double squares = 0;
  for (const double number : vector) squares += number * number;
  if (!std::isfinite(squares)) {
    return "the embedding contains NaN or another value that is not a finite 32-bit float";
  }
  const double scale = squares > 0 ? 1 / std::sqrt(squares) : 0;
  for (float& number : vector) number = static_cast<float>(number * scale);
  return {};
}

std::optional<json> Part::select(const Selector& selector) const {
  if (const auto* excerpt = std::get_if<Excerpt>(&content);
      excerpt != nullptr && steps_taken == selector.steps.size()) {
    return excerpt->to_json();
  }
  std::optional<json> selected;
  Selection().visit(*this, selector, [&](const json& node) { selected.emplace(node); });
  return selected;
}

std::size_t Part::bytes() const {
  if (const auto* excerpt = std::get_if<Excerpt>(&content)) return excerpt->bytes();
  const auto* value = std::get_if<Value>(&content);
  return sizeof(Part) + (value != nullptr ? value->contents().size() : 0);
}

std::int64_t ItemCopy::digest() const {
  std::uint64_t hash = 0;
  for (const Part& part : parts) {
    std::string encoded;
    std::string_view bytes;
    std::uint64_t kind = 0;
    if (const auto* value = std::get_if<Value>(&part.content)) {
      kind = 2 + static_cast<std::uint64_t>(value->kind());
      bytes = value->contents();
      if (Writer out(encoded); bytes.empty()) value->encode(out);
    } else if (const auto* excerpt = std::get_if<Excerpt>(&part.content)) {
      kind = 1;
      encoded = json_text(excerpt->to_json());
    }
    hash = hash_bytes(bytes.empty() ? encoded : bytes, hash + (part.steps_taken << 8 | kind)).low;
  }
  return static_cast<std::int64_t>(hash);
}

IndexData ItemCopy::index_data(const Layout& layout) const {
  using Use = Layout::Source::Use;
  IndexData data;
  Selection selection;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const Layout::Source& source = layout.sources[i];
    const auto* value = std::get_if<Value>(&parts[i].content);
    if (source.use == Use::vector && value != nullptr && value->is_bytes() &&
        parts[i].steps_taken == source.selector.steps.size()) {
      add_packed_vectors(value->as_bytes(), layout.dimensions, data);  // avoids Base64
      continue;
    }
    selection.visit(parts[i], source.selector, [&](const json& node) {
      if (source.use == Use::field)
        add_terms(source.field, node, source.selector.is_deep, data.terms);
      if (source.use == Use::text) add_text(node, data.text);
      if (source.use == Use::vector) add_vectors(node, layout.dimensions, data);
    });
  }
  std::ranges::sort(data.terms);
  data.terms.erase(std::ranges::unique(data.terms).begin(), data.terms.end());
  std::ranges::replace(data.text, '\0', ' ');  // SQLite's text functions would stop there
  if (!data.problem.empty()) data.vectors.clear();
  return data;
}

MapView map_at(const Document& document, std::span<const std::string> names) {
  MapView map = document.root();
  for (const std::string& name : names) map = map.map(name);
  return map;
}

std::optional<ItemView> ItemView::child(const MapView& map, std::string_view name) {
  const std::optional<Type> found = map.type_of(name);
  if (!found) return std::nullopt;
  switch (const Type type = *found) {
    case Type::map:
      return ItemView(Cell{map.map(name), map.map(name)});
    case Type::list:
      return ItemView(Cell{map.list(name)});
    case Type::log:
      return ItemView(Cell{map.log(name)});
    case Type::text:
      return ItemView(Cell{map.text(name)});
    case Type::tree:
      return ItemView(Cell{map.tree(name)});
    case Type::sorted_set:
      return ItemView(Cell{map.sorted_set(name)});
    case Type::counter:
      return ItemView(Cell{map.counter(name)});
    case Type::bounded_counter:
      return ItemView(Cell{map.bounded_counter(name)});
    case Type::set:
    case Type::remove_wins_set:
      return ItemView(Cell{map.set(name, type)});
    case Type::enable_flag:
    case Type::disable_flag:
      return ItemView(Cell{map.flag(name, type)});
    case Type::multi_register:
      return ItemView(Cell{map.reg(name, type)});
    default:
      return ItemView(map.reg(name, type).get().value_or(Value()));
  }
}

ItemView ItemView::element(const ListView& list, std::size_t position, Value value) {
  if (value.is_null()) {
    if (const Result<ListView> inner = list.list(position)) return ItemView(Cell{*inner});
    if (const Result<MapView> map = list.map(position)) return ItemView(Cell{*map, *map});
  }
  return ItemView(std::move(value));
}

std::optional<ItemView> ItemView::at(const Document& document, const Place& place) {
  if (place.names.empty()) return std::nullopt;
  const MapView parent = map_at(document, std::span(place.names).first(place.names.size() - 1));
  const std::string& name = place.names.back();
  if (!place.position) return child(parent, name);
  if (const ListView list = parent.list(name); list.exists()) {
    Result<Value> value = list.at(*place.position);
    if (!value) return std::nullopt;
    return element(list, *place.position, *std::move(value));
  }
  const auto entry = parent.log(name).at(*place.position);
  return entry ? std::optional(ItemView(entry->value)) : std::nullopt;
}

std::vector<ItemCopy> ItemView::copy_elements(const Document& document, const Place& place,
                                              const Layout& layout) {
  const MapView parent = map_at(document, std::span(place.names).first(place.names.size() - 1));
  const ListView list = parent.list(place.names.back());
  const bool is_list = list.exists();
  std::vector<Value> values = is_list ? list.values() : parent.log(place.names.back()).values();
  const std::string list_key = place.key();
  std::vector<ItemCopy> copies;
  copies.reserve(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    std::string key = list_key;
    append_position(key, i);
    const ItemView item = is_list ? element(list, i, values[i]) : ItemView(values[i]);
    copies.push_back(item.copy(std::move(key), layout));
  }
  return copies;
}

Part ItemView::part(const Selector& selector) const {
  ItemView reached = *this;
  for (std::size_t taken = 0;; ++taken) {
    const auto* cell = std::get_if<Cell>(&reached.content_);
    if (cell == nullptr) return {std::get<Value>(reached.content_), taken};
    if (taken == selector.steps.size() || selector.steps[taken].is_any || !cell->map) {
      if (!cell->view.exists()) return {};
      return {Excerpt::of_view(cell->view), taken};
    }
    std::optional<ItemView> next = child(*cell->map, selector.steps[taken].name);
    if (!next) return {};
    reached = *std::move(next);
  }
}

ItemCopy ItemView::copy(std::string key, const Layout& layout) const {
  ItemCopy copy{std::move(key), {}};
  copy.parts.reserve(layout.sources.size());
  for (const Layout::Source& source : layout.sources) copy.parts.push_back(part(source.selector));
  return copy;
}

}  // namespace rejoin::node::search
