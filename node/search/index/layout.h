// An index definition, validated and parsed.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/search.h"
#include "rejoin/node/space_names.h"

namespace rejoin::node::search {

struct Selector {
  struct Step {
    std::string name;
    bool is_any = false;
  };
  std::vector<Step> steps;
  bool is_deep = false;  // it ends in `**`

  static Selector parse(const std::string& text);  // throws Failure
  bool has_wildcard() const;
};

struct Layout {
  struct Source {
    enum class Use : std::uint8_t { field, text, vector };
    Use use;
    Selector selector;
    std::string field = {};
  };

  explicit Layout(const IndexDefinition& definition);  // throws Failure

  std::size_t depth() const { return pattern.steps.size(); }
  bool has_elements() const { return pattern.steps.back().is_any && depth() > 1; }
  bool matches(std::size_t step, std::string_view name) const;
  bool has_field(std::string_view name) const;
  // The key of the subtree whose items a change at `path` may affect, if there is one.
  std::optional<std::string> affected_by(const Path& path) const;

  Selector pattern;
  std::vector<Source> sources;
  bool has_text;
  bool stems_english;
  std::size_t dimensions;  // 0 without vectors
};

}  // namespace rejoin::node::search
