#include "server/reads/query.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace rejoin::node {
namespace {

NamedPath path_through_maps(std::string_view text) {
  NamedPath named = require(NamedPath::parse(text));
  if (is_below_maps(named.path())) return named;
  refuse(ErrorCode::wrong_type, "every step but the last must be a map", named.text());
}

}  // namespace

std::pair<std::size_t, std::size_t> Slice::within(std::size_t size) const {
  const auto bounded = [all = static_cast<std::int64_t>(size)](std::int64_t index) {
    return static_cast<std::size_t>(
        std::clamp<std::int64_t>(index < 0 ? index + all : index, 0, all));
  };
  return {bounded(from), std::max(bounded(from), bounded(to))};
}

Query query_of(const Fields& fields) {
  Query query;
  query.path = path_through_maps(fields.text("path"));
  query.as = static_cast<Query::As>(fields.choice("as"));
  if (fields.has("from")) query.slice.from = fields.integer("from");
  if (fields.has("to")) query.slice.to = fields.integer("to");
  query.prefix = fields.text("prefix");
  query.after = fields.optional<std::string>("after");
  query.before = fields.optional<std::string>("before");
  if (fields.has("member")) query.member = fields.value("member");
  if (fields.has("min")) query.min = fields.score("min");
  if (fields.has("max")) query.max = fields.score("max");
  if (query.member.has_value() != (query.as == Query::As::score || query.as == Query::As::rank)) {
    fields.fail("member", R"(must be given exactly if "as" is "score" or "rank")");
  }
  if (!fields.has("each")) return query;
  query.each = std::make_unique<Query>(parse_query(fields.any("each"), {"each"}));
  if (query.as == Query::As::value) return query;
  refuse(ErrorCode::invalid_argument, "\"as\" must be inside \"each\", not next to it");
}

Query parse_query(const nlohmann::json& json, Fields::Name name) {
  static const Shape shape = named_shape("query");
  if (!json.is_string()) return query_of(Fields(json, shape, name));
  Query query;
  query.path = path_through_maps(json.get_ref<const std::string&>());
  return query;
}

}  // namespace rejoin::node
