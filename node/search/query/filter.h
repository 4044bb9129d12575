// The conditions of a query, as ranges of keys and terms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/index/index_file.h"

namespace rejoin::node::search {

class Filter {
 public:
  Filter(const SearchQuery& query, const Layout& layout);  // throws Failure

  const Range& scope() const { return scope_; }
  // Whether the scope may exclude items of the index.
  bool is_scoped() const { return is_scoped_; }
  bool accepts(std::string_view key, std::span<const std::string_view> terms) const;
  // The range in which every accepted item has a term of this field, if there is just one.
  std::optional<Range> required_range(const std::string& field) const;
  // The ids of a superset of the accepted items, if one condition has fewer than `limit` entries.
  std::optional<std::vector<std::int64_t>> narrow(IndexFile& file, std::int64_t limit) const;

 private:
  struct Clause {
    std::string field;
    std::vector<Range> ranges;  // an item needs a term in one of them
    bool is_negated = false;
    bool is_equality = false;
    bool is_bound = false;
  };

  void add(const FieldCondition& condition);
  void add_bound(const FieldCondition& condition);
  Range entries_of(const Clause& clause, const Range& range) const;

  Range scope_;
  bool is_scoped_ = true;
  std::vector<Clause> clauses_;
};

// Throws unless the index has this field.
void check_field(const Layout& layout, const std::string& field);

}  // namespace rejoin::node::search
