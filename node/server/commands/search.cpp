// Commands that declare, list and search indexes.
#include "rejoin/node/search.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "rejoin/crdt/json.h"
#include "server/commands/command.h"
#include "server/commands/commit.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// A request waits for an index this long on the thread pool, and then this long without a thread.
constexpr std::chrono::milliseconds index_wait_slice{25};

Search& search_of(const Request& request) {
  if (Search* search = request.session.server.search().get()) return *search;
  refuse(ErrorCode::unsupported_version, "this node was built without search (REJOIN_SEARCH)");
}

Response create_index(Request& request) {
  const IndexDefinition definition =
      require(IndexDefinition::from_json(request.fields.any("definition")));
  RequestedCommit commit(request);
  const Receipt receipt = require(search_of(request).create_index(
      request.space().name(), request.fields.text("index"), definition, commit.options()));
  co_return co_await commit.respond(receipt);
}

Response drop_index(Request& request) {
  RequestedCommit commit(request);
  const Receipt receipt = require(search_of(request).drop_index(
      request.space().name(), request.fields.text("index"), commit.options()));
  co_return co_await commit.respond(receipt);
}

json list_indexes(Request& request) {
  constexpr std::array states{"building", "ready", "failed"};
  json response;
  json& all = response["indexes"] = json::array();
  for (const IndexStatus& index : require(search_of(request).indexes(request.space().name()))) {
    all.push_back({{"name", index.name},
                   {"definition", index.definition ? index.definition->to_json() : json()},
                   {"state", states.at(static_cast<std::size_t>(index.state))},
                   {"error", index.error ? error_json(*index.error) : json()},
                   {"items", index.items},
                   {"vectors", index.vectors},
                   {"graph_vectors", index.graph_vectors},
                   {"bytes", index.bytes},
                   {"rejected", index.rejected},
                   {"rejection", index.rejection ? error_json(*index.rejection) : json()}});
  }
  return response;
}

Value filter_operand(const std::string& field, const json& operand) {
  if (operand.is_number_unsigned() && operand.get<std::uint64_t>() > INT64_MAX) {
    return {operand.get<double>()};
  }
  Result<Value> value = value_from_json(operand);
  if (value && !operand.contains("$number")) return *std::move(value);
  refuse(ErrorCode::invalid_argument,
         "a filter compares with strings, 64-bit numbers, booleans, bytes or null", field);
}

FieldCondition filter_condition(const std::string& field, const std::string& name,
                                const json& operand) {
  using Test = FieldCondition::Test;
  static const std::map<std::string, Test> tests{{"$eq", Test::one_of},  {"$ne", Test::none_of},
                                                 {"$lt", Test::less},    {"$lte", Test::at_most},
                                                 {"$gt", Test::greater}, {"$gte", Test::at_least}};
  if (const auto test = tests.find(name); test != tests.end()) {
    return {field, test->second, {filter_operand(field, operand)}};
  }
  if (name == "$exists" && operand.is_boolean()) {
    return {field, operand == true ? Test::exists : Test::missing};
  }
  if (name != "$in" || !operand.is_array()) {
    refuse(ErrorCode::invalid_argument,
           "cannot filter by \"" + name +
               "\"; expected $eq, $ne, $lt, $lte, $gt, $gte, $in with an array, or $exists with a "
               "boolean",
           field);
  }
  FieldCondition condition{field};
  condition.values.reserve(operand.size());
  for (const json& one : operand) condition.values.push_back(filter_operand(field, one));
  return condition;
}

std::vector<FieldCondition> search_filter(const Fields& fields) {
  const json& filter = fields.any("filter");
  if (!filter.is_object()) fields.fail("filter", "must be an object");
  std::vector<FieldCondition> conditions;
  for (auto field = filter.begin(); field != filter.end(); ++field) {
    if (!field->is_object() || field->empty() || value_from_json(*field)) {
      conditions.push_back(filter_condition(field.key(), "$eq", *field));
      continue;
    }
    for (auto test = field->begin(); test != field->end(); ++test) {
      conditions.push_back(filter_condition(field.key(), test.key(), *test));
    }
  }
  return conditions;
}

std::vector<float> search_vector(const Fields& fields) {
  const json& given = fields.any("vector");
  std::vector<float> vector;
  if (given.is_array()) {
    if (std::ranges::any_of(given, [](const json& one) { return one.is_array(); })) {
      fields.fail("vector", "must be a flat array of numbers, not a nested array");
    }
    if (std::ranges::any_of(given, [](const json& one) { return one.is_string(); })) {
      fields.fail("vector", "must be an array of numbers, not of strings");
    }
    vector.reserve(given.size());
    for (const json& one : given) vector.push_back(one.is_number() ? one.get<float>() : NAN);
  } else if (const Result<Value> packed = value_from_json(given); packed && packed->is_bytes()) {
    const std::string_view bytes = packed->as_bytes();
    if (bytes.size() % sizeof(float) == 0) vector.resize(bytes.size() / sizeof(float));
    if (!vector.empty()) std::memcpy(vector.data(), bytes.data(), bytes.size());
  }
  if (vector.empty())
    fields.fail("vector", "must be an array of numbers, or 32-bit floats as bytes");
  return vector;
}

SearchQuery search_query(const Fields& fields) {
  SearchQuery query;
  query.path = fields.path();
  query.prefix = fields.text("prefix");
  if (fields.has("filter")) query.filter = search_filter(fields);
  query.text = fields.text("text");
  query.match = static_cast<TextMatch>(fields.choice("match"));
  if (fields.has("vector")) query.vector = search_vector(fields);
  query.candidates = fields.position("candidates");
  query.descending = fields.text("order").starts_with('-');
  query.order = fields.text("order").substr(query.descending ? 1 : 0);
  query.select = fields.boolean("values") ? std::optional(fields.text("select")) : std::nullopt;
  query.limit = fields.position("limit");
  query.offset = fields.position("offset");
  query.cursor = fields.optional<std::string>("cursor").value_or("");
  query.allow_stale = true;  // the request has waited already
  return query;
}

json search_response(SearchPage page) {
  json response{{"next", page.next.empty() ? json() : json(page.next)},
                {"stale", page.is_stale},
                {"token", page.token.to_string()}};
  json& hits = response["hits"] = json::array();
  for (SearchHit& hit : page.hits) {
    json& one = hits.emplace_back();
    one["path"] = std::move(hit.path);
    if (hit.position) one["position"] = *hit.position;
    if (hit.score) one["score"] = *hit.score;
    for (const SnippetPart& part : hit.snippet) {
      one["snippet"].push_back({{"text", part.text}, {"match", part.is_match}});
    }
    if (hit.value) one["value"] = *std::move(hit.value);
  }
  return response;
}

Response search_index(Request& request) {
  Search& search = search_of(request);
  const std::string& space = request.space().name();
  const std::string& index = request.fields.text("index");
  const bool waits = !request.fields.boolean("allow_stale");
  SearchQuery query = search_query(request.fields);
  co_await request.wait_for_after();

  std::optional<Search::TimePoint> until;
  ClientSession& session = request.session;
  // Returns null if the index is not ready yet.
  const auto try_search = [&]() -> json {
    const auto time_left = [&] {
      return std::chrono::ceil<std::chrono::milliseconds>(request.deadline - steady_now());
    };
    if (waits) {
      const Status ready =
          search.wait_for_index(space, index, std::min(index_wait_slice, time_left()), until);
      if (!until) until = steady_now();
      const bool may_retry = time_left().count() > 0 && !ready;
      if (may_retry && ready.error().code == ErrorCode::timeout) return nullptr;
      require(ready);
    }
    query.timeout = time_left();
    SearchPage page = require(search.find(space, index, query));
    if (waits) page.is_stale = page.is_incomplete;  // writes since the wait do not count
    session.is_large = page.value_bytes > large_json_bytes || page.hits.size() > 100;
    return search_response(std::move(page));
  };
  for (;;) {
    json response = co_await session.connection.on_pool(try_search);
    if (!response.is_null()) co_return response;
    co_await session.sleep_until(std::min(request.deadline, steady_now() + index_wait_slice));
    if (session.is_abandoned()) refuse(ErrorCode::closed, "the search was abandoned");
  }
}

}  // namespace

std::vector<Command> search_commands() {
  using namespace declared;
  const std::string index = "space: text, index: text, ";
  const std::string error = "{code: text, message: text, where: text} | null";
  const std::string definition =
      "{path: text, fields?: <text>, text?: [text], stemming?: 'english' | 'none', "
      "vector?: {path: text, dimensions: integer}}";
  return {
      {"create_index", Needs::write, "Define an index on all members",
       index + "definition: " + definition + ", " + commit, committed, create_index},
      {"drop_index", Needs::write, "Remove an index on all members", index + commit, committed,
       drop_index},
      {"indexes", Needs::read, "List the indexes of a space and their state on this node",
       "space: text",
       "indexes: [{name: text, definition: " + definition +
           " | null, state: 'building' | 'ready' | 'failed', error: " + error +
           ", items: integer, vectors: integer, graph_vectors: integer, bytes: integer, "
           "rejected: integer, rejection: " +
           error + "}]",
       blocking<list_indexes>},
      {"search", Needs::read, "Find items by fields, text and vector similarity",
       index +
           "path: path = '/', prefix: text = '', filter?: <json>, text: text = '', "
           "match: 'any' | 'all' | 'phrase' | 'fts5' = 'any', vector?: <text> | [number], "
           "candidates: integer = 100, order: text = '', select: text = '/', "
           "values: boolean = true, limit: integer = 10, offset: integer = 0, cursor?: text, "
           "after?: token, allow_stale: boolean = false, " +
           timeout,
       "hits: [{path: text, position?: integer, score?: number, "
       "snippet?: [{text: text, match: boolean}], value?: json}], next: text | null, "
       "stale: boolean, token: token",
       search_index},
  };
}

}  // namespace rejoin::node
