#include "search/query/filter.h"

#include <algorithm>

#include "base/named_path.h"
#include "search/failure.h"

namespace rejoin::node::search {
namespace {

constexpr std::size_t conditions_max = 64;
constexpr std::size_t alternatives_max = 1000;

Range scope_of(const SearchQuery& query) {
  if (!is_below_maps(query.path)) {
    fail(ErrorCode::wrong_type, "every step but the last must be a map", query.path.to_string());
  }
  std::string key;
  for (const Step& step : query.path.steps()) append_name(key, step.key.contents());
  append_escaped(key, query.prefix);
  return Range::with_prefix(key);
}

std::string operand_term(const std::string& field, const Value& value) {
  std::string term = term_of(field, value);
  if (term.empty()) fail(ErrorCode::invalid_argument, "a filter cannot compare with NaN", field);
  return term;
}

}  // namespace

void check_field(const Layout& layout, const std::string& field) {
  if (field.size() > field_name_bytes_max) {
    fail(ErrorCode::limit_exceeded, "a field name can have at most 255 bytes");
  }
  if (layout.has_field(field)) return;
  std::string known;
  for (const Layout::Source& source : layout.sources) {
    if (!source.field.empty())
      known.append(known.empty() ? "; it has " : ", ").append(source.field);
  }
  fail(ErrorCode::invalid_argument, "the index has no field \"" + field + '"' + known);
}

Filter::Filter(const SearchQuery& query, const Layout& layout) : scope_(scope_of(query)) {
  std::string common;  // to the keys of all items
  for (const Selector::Step& step : layout.pattern.steps) {
    if (step.is_any) break;
    append_name(common, step.name);
  }
  is_scoped_ = !common.starts_with(scope_.low);
  if (query.filter.size() > conditions_max) {
    fail(ErrorCode::limit_exceeded, "a filter can have at most 64 conditions");
  }
  for (const FieldCondition& condition : query.filter) {
    check_field(layout, condition.field);
    add(condition);
  }
}

void Filter::add(const FieldCondition& condition) {
  using Test = FieldCondition::Test;
  const std::string& field = condition.field;
  if (condition.test == Test::exists || condition.test == Test::missing) {
    clauses_.push_back(
        {field, {Range::with_prefix(field_prefix(field))}, condition.test == Test::missing});
    return;
  }
  if (condition.test != Test::one_of && condition.test != Test::none_of)
    return add_bound(condition);
  if (condition.values.size() > alternatives_max) {
    fail(ErrorCode::limit_exceeded, "a condition can list at most 1000 values", field);
  }
  Clause clause{field, {}, condition.test == Test::none_of, true};
  for (const Value& value : condition.values) {
    clause.ranges.push_back(Range::with_prefix(operand_term(field, value)));
  }
  clauses_.push_back(std::move(clause));
}

// All bounds on a field must hold for the same value, so they form one range.
void Filter::add_bound(const FieldCondition& condition) {
  using Test = FieldCondition::Test;
  if (condition.values.size() != 1 || condition.values[0].is_null()) {
    fail(ErrorCode::invalid_argument, "a bound must be one number or string", condition.field);
  }
  if (condition.values[0].contents().size() > ordered_bytes_max) {
    fail(ErrorCode::limit_exceeded, "a bound can have at most 256 bytes", condition.field);
  }
  const Range equal = Range::with_prefix(operand_term(condition.field, condition.values[0]));
  Range range = kind_range(equal.low);
  if (condition.test == Test::less) range.high = equal.low;
  if (condition.test == Test::at_most) range.high = equal.high;
  if (condition.test == Test::greater) range.low = equal.high;
  if (condition.test == Test::at_least) range.low = equal.low;
  for (Clause& clause : clauses_) {
    if (!clause.is_bound || clause.field != condition.field) continue;
    Range& both = clause.ranges.front();
    both = {std::max(both.low, range.low), std::min(both.high, range.high)};
    return;
  }
  clauses_.push_back({.field = condition.field, .ranges = {range}, .is_bound = true});
}

bool Filter::accepts(std::string_view key, std::span<const std::string_view> terms) const {
  const auto has_term_in = [&](const Range& range) {
    const auto first = std::ranges::lower_bound(terms, std::string_view(range.low));
    return first != terms.end() && *first < range.high;
  };
  return scope_.contains(key) && std::ranges::all_of(clauses_, [&](const Clause& clause) {
           return std::ranges::any_of(clause.ranges, has_term_in) != clause.is_negated;
         });
}

std::optional<Range> Filter::required_range(const std::string& field) const {
  for (const Clause& clause : clauses_) {
    if (clause.field == field && clause.is_bound) return clause.ranges.front();
  }
  return std::nullopt;
}

// An entry is a term and then a key, so those of one value can be limited to the scope as well.
Range Filter::entries_of(const Clause& clause, const Range& range) const {
  return clause.is_equality ? Range{range.low + scope_.low, range.low + scope_.high} : range;
}

std::optional<std::vector<std::int64_t>> Filter::narrow(IndexFile& file, std::int64_t limit) const {
  const Clause* narrowest = nullptr;
  for (const Clause& clause : clauses_) {
    if (clause.is_negated) continue;
    std::int64_t count = 0;
    for (auto range = clause.ranges.begin(); range != clause.ranges.end() && count < limit;
         ++range) {
      const Range entries = entries_of(clause, *range);
      count += file.number(
          "SELECT count(*) FROM (SELECT 1 FROM entries WHERE entry >= ? AND entry < ? LIMIT ?)",
          entries.low, entries.high, limit - count);
    }
    if (count >= limit) continue;
    limit = count;
    narrowest = &clause;
  }
  std::vector<std::int64_t> ids;
  const auto collect = [&](const char* sql, const Range& range) {
    for (auto rows = file.query(sql, range.low, range.high); rows.next();) {
      ids.push_back(rows.integer(0));
    }
  };
  if (is_scoped_ &&
      file.number("SELECT count(*) FROM (SELECT 1 FROM items WHERE key >= ? AND key < ? LIMIT ?)",
                  scope_.low, scope_.high, limit) < limit) {
    collect("SELECT id FROM items WHERE key >= ? AND key < ?", scope_);
  } else if (narrowest != nullptr) {
    for (const Range& range : narrowest->ranges) {
      collect("SELECT item FROM entries WHERE entry >= ? AND entry < ?",
              entries_of(*narrowest, range));
    }
  } else {
    return std::nullopt;
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return ids;
}

}  // namespace rejoin::node::search
