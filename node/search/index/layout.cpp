#include "search/index/layout.h"

#include <algorithm>

#include "rejoin/crdt/reserved.h"
#include "search/failure.h"
#include "search/index/keys.h"

namespace rejoin::node::search {
namespace {

constexpr std::size_t selectors_max = 64;
constexpr std::size_t dimensions_max = 16384;

bool is_system_name(std::string_view name) { return is_hidden_name(name) || is_node_map(name); }

}  // namespace

Selector Selector::parse(const std::string& text) {
  const Result<Path> path = Path::parse(text);
  if (!path) fail(path.error().code, path.error().message, text);
  Selector selector;
  std::size_t begin = 1;
  for (const rejoin::Step& step : path->steps()) {
    const std::size_t end = std::min(text.find('/', begin), text.size());
    const std::string_view written = std::string_view(text).substr(begin, end - begin);
    begin = end + 1;
    if (!step.key.is_string() || step.type != Type::map) {
      fail(ErrorCode::invalid_argument, "omit the types of the steps here", text);
    }
    if (written == "**" && end == text.size()) {
      selector.is_deep = true;
    } else if (written != "*" && written.find('*') != std::string_view::npos) {
      fail(ErrorCode::invalid_argument,
           "* must be a whole step, and ** the last one; write %2A for a * in a name", text);
    } else {
      selector.steps.push_back({std::string(step.key.as_string()), written == "*"});
    }
  }
  return selector;
}

bool Selector::has_wildcard() const { return is_deep || std::ranges::any_of(steps, &Step::is_any); }

Layout::Layout(const IndexDefinition& definition)
    : pattern(Selector::parse(definition.path)),
      has_text(!definition.text.empty()),
      stems_english(definition.stems_english),
      dimensions(definition.dimensions) {
  if (pattern.steps.empty() || pattern.is_deep || is_system_name(pattern.steps.front().name)) {
    fail(ErrorCode::invalid_argument,
         "the path of an index must match items at one depth, as /notes/* does", definition.path);
  }
  if (definition.fields.size() + definition.text.size() > selectors_max) {
    fail(ErrorCode::limit_exceeded,
         "an index can have at most " + std::to_string(selectors_max) + " fields and texts");
  }
  for (const auto& [name, selector] : definition.fields) {
    if (name.empty() || name.size() > field_name_bytes_max || name.starts_with('-') ||
        name.find('.') != std::string::npos || !is_valid_utf8(name)) {
      fail(ErrorCode::invalid_argument,
           "a field name must have 1 to 255 bytes, contain no '.', and not begin with '-'", name);
    }
    sources.push_back({Source::Use::field, Selector::parse(selector), name});
  }
  for (const std::string& selector : definition.text) {
    sources.push_back({Source::Use::text, Selector::parse(selector)});
  }
  if (!definition.vector.empty() || dimensions != 0) {
    if (dimensions < 1 || dimensions > dimensions_max) {
      fail(ErrorCode::invalid_argument,
           "\"dimensions\" must be between 1 and " + std::to_string(dimensions_max));
    }
    sources.push_back({Source::Use::vector, Selector::parse(definition.vector)});
  }
  if (sources.empty()) {
    fail(ErrorCode::invalid_argument, "an index needs fields, text or a vector", definition.path);
  }
}

bool Layout::matches(std::size_t step, std::string_view name) const {
  if (step == 0 && is_system_name(name)) return false;
  return pattern.steps[step].is_any || pattern.steps[step].name == name;
}

bool Layout::has_field(std::string_view name) const {
  const std::string_view declared = name.substr(0, name.find('.'));
  return std::ranges::any_of(sources, [&](const Source& source) {
    return source.use == Source::Use::field && source.field == declared &&
           (declared == name || source.selector.is_deep);
  });
}

std::optional<std::string> Layout::affected_by(const Path& path) const {
  std::string key;
  for (std::size_t i = 0; i < std::min(path.depth(), depth()); ++i) {
    const Step& step = path.steps()[i];
    if (!matches(i, step.key.contents())) return std::nullopt;
    append_name(key, step.key.contents());
    if (step.type != Type::map) break;
  }
  return key;
}

}  // namespace rejoin::node::search
