#include "doors/reads/query.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace rejoin::node {
namespace {

constexpr std::pair<std::string_view, Query::As> ways_to_read[] = {
    {"value", Query::As::value},         {"type", Query::As::type},
    {"size", Query::As::size},           {"names", Query::As::names},
    {"expiry", Query::As::expiry},       {"spans", Query::As::spans},
    {"rights", Query::As::rights},       {"turns", Query::As::turns},
    {"context", Query::As::context},     {"workflow", Query::As::workflow},
    {"decisions", Query::As::decisions}, {"budget", Query::As::budget},
};

Result<NamedPath> path_through_maps(std::string_view text) {
  auto named = NamedPath::parse(text);
  if (!named || is_below_maps(named->path())) return named;
  return make_error(ErrorCode::wrong_type, "every step but the last must be a map", named->text());
}

}  // namespace

std::pair<std::size_t, std::size_t> Slice::within(std::size_t size) const {
  const auto bounded = [all = static_cast<std::int64_t>(size)](std::int64_t index) {
    return static_cast<std::size_t>(
        std::clamp<std::int64_t>(index < 0 ? index + all : index, 0, all));
  };
  return {bounded(from), std::max(bounded(from), bounded(to))};
}

Query query_of(JsonFields& fields) {
  Query query;
  query.path = fields.take(path_through_maps(fields.string("path")));
  query.as = fields.choice("as", ways_to_read);
  query.slice = {fields.integer("from", Slice().from), fields.integer("to", Slice().to)};
  query.prefix = fields.string("prefix", "");
  if (fields.has("after")) query.after = fields.string("after");
  if (fields.has("before")) query.before = fields.string("before");
  if (fields.has("each")) {
    query.each = std::make_unique<Query>(fields.take(parse_query(fields.any("each"), "each")));
    if (query.as != Query::As::value) {
      fields.fail(make_error(ErrorCode::invalid_argument,
                             "\"as\" must be inside \"each\", not next to it"));
    }
  }
  return query;
}

Result<Query> parse_query(const nlohmann::json& json, std::string what) {
  if (json.is_string()) {
    auto path = path_through_maps(json.get_ref<const std::string&>());
    if (!path) return path.error();
    Query query;
    query.path = *std::move(path);
    return query;
  }
  JsonFields fields(json, std::move(what));
  Query query = query_of(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  return query;
}

}  // namespace rejoin::node
