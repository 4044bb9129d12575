// Commands that read the present state of a space.
#include <algorithm>

#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/node/space_names.h"
#include "server/commands/command.h"
#include "server/commands/space_pages.h"
#include "server/reads/reading.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

// Null unless the caller's rule covers all spaces: the totals would reveal the others.
json totals_for(const NodeHandle& node, const Caller* caller) {
  if (caller && std::ranges::count(caller->rule().spaces, "*") == 0) return {};
  SpaceCounts counts = node.space_counts();
  if (caller && !caller->reaches_space(members_space) && lists_members_space(node)) --counts.awake;
  return totals_json(counts);
}

json list_spaces(Request& request) {
  const Caller* caller = request.session.caller.get();
  SpaceQuery query = space_query(request);
  if (caller) {
    query.patterns = caller->rule().spaces;
    query.is_visible = [caller](const std::string& name) { return caller->reaches_space(name); };
  }
  json spaces = json::array();
  json next = visit_spaces(request.node(), query, [&](const SpaceStatus& space) {
    spaces.push_back(
        {{"name", space.name}, {"durable", space.durable}, {"dormant", space.dormant}});
  });
  return {{"spaces", std::move(spaces)},
          {"next", std::move(next)},
          {"totals", totals_for(request.node(), caller)}};
}

Response list_children(Request& request) {
  constexpr std::size_t children_max = 1000;
  const Path path = request.fields.path();
  const std::string& prefix = request.fields.text("prefix");
  const auto after = request.fields.optional<std::string>("after");
  if (path.type() != Type::map || !is_below_maps(path)) {
    refuse(ErrorCode::wrong_type, "the path is not a map, or has an ancestor that is not a map",
           path.to_string());
  }
  const auto list = [&] {
    return request.space().read([&](const Document& document) {
      const MapView map = document.root().at(path);
      return children_from(map, prefix, after ? *after + '\0' : "", children_max + 1);
    });
  };
  std::vector<Child> children = co_await request.session.use_space(list);
  const bool more = children.size() > children_max;
  if (more) children.pop_back();
  json all = json::array();
  for (const auto& [name, type] : children) {
    all.push_back({{"name", name}, {"type", to_string(type)}});
  }
  json response{{"children", std::move(all)}, {"more", more}};
  co_return response;
}

Response export_value(Request& request) {
  const NamedPath path = request.fields.named_path();
  const auto copy = [&] {
    std::optional<Result<Excerpt>> copied;
    request.space().read([&](const Document& document) {
      if (const auto found = path.find(document)) copied.emplace(Excerpt::of(document, *found));
    });
    return copied;
  };
  std::optional<Result<Excerpt>> subtree = co_await request.session.use_space(copy);
  if (!subtree) {
    refuse(ErrorCode::not_found, "nothing exists at this path in space " + request.space().name(),
           path.text());
  }
  Excerpt excerpt = require(*std::move(subtree));
  request.session.is_large = excerpt.bytes() > large_json_bytes;
  const auto describe = [&] {
    const Excerpt owned = std::move(excerpt);  // freeing it takes time too
    json response;
    response["json"] = owned.to_json();
    return response;
  };
  co_return co_await request.session.connection.on_pool_if(request.session.is_large, describe);
}

Response read_queries(Request& request) {
  ClientSession& session = request.session;
  std::vector<Query> queries;
  const auto parse = [&] {
    for (const json& one : request.fields.any("paths"))
      queries.push_back(parse_query(one, {"path", queries.size() + 1}));
    return true;
  };
  co_await session.connection.on_pool_if(session.is_large, parse);
  co_await request.wait_for_after();

  json response;
  std::vector<Finding> findings;
  const auto find = [&] {
    Reading reading;
    findings.clear();
    request.space().read([&](const Document& document) {
      response["token"] = request.token_of(document.clock());
      for (const Query& query : queries)
        findings.push_back(require(reading.find(document.root(), query)));
    });
    return reading.bytes() > large_json_bytes;
  };
  session.is_large = co_await session.use_space(find);
  const auto describe = [&] {
    json& results = response["results"] = json::array();
    for (Finding& found : std::exchange(findings, {})) {
      json& result = results.emplace_back();
      if (!found.type) continue;
      result["type"] = to_string(*found.type);
      result["value"] = std::move(found).value();
    }
    return std::move(response);
  };
  co_return co_await session.connection.on_pool_if(session.is_large, describe);
}

Response current_token(Request& request) {
  return json{{"token", request.space().token().to_string()}};
}

Response wait_for_token(Request& request) {
  const CausalToken token = require(CausalToken::parse(request.fields.text("token")));
  const Space space = require(request.node().space(token.space()));
  const WaitCondition applied{.clock = token.clock()};
  const Status outcome = co_await request.session.wait(space, applied, request.deadline);
  require(outcome);
  co_return json();
}

Response begin_tail(Request& request) {
  constexpr std::chrono::milliseconds poll_interval{10};
  ClientSession& session = request.session;
  if (!request.fields.boolean("values"))
    request.fields.fail("values", "cannot be false in a watch from a position");
  const NamedPath path = request.fields.named_path();
  Tail tail(path, request.fields.text("position"));
  // Content that is shorter here was either trimmed, or has not arrived yet.
  for (const Deadline deadline = steady_now() + catch_up_within;;) {
    bool is_behind = false;
    request.space().read([&](const Document& now) { is_behind = tail.is_ahead_of(now); });
    if (!is_behind || steady_now() >= deadline || session.is_abandoned()) break;
    co_await session.sleep_until(steady_now() + poll_interval);
  }
  session.watch =
      std::make_unique<Watch>(session.connection, request.space(), path, std::move(tail));
  co_return json();
}

Response begin_watch(Request& request) {
  if (request.fields.has("position")) return begin_tail(request);
  ClientSession& session = request.session;
  session.watch =
      std::make_unique<Watch>(session.connection, request.space(), request.fields.named_path(),
                              request.fields.boolean("values"), session.is_limited_to_paths());
  return json();
}

}  // namespace

std::vector<Command> read_commands() {
  using namespace declared;
  return {
      {"spaces", Needs::token, "List the open spaces", space_page,
       "spaces: [{name: text, durable: boolean, dormant: boolean}], next: text | null, "
       "totals: {awake: integer, dormant: integer} | null",
       blocking<list_spaces>},
      {"children", Needs::read, "List the names and types of a map's children",
       path + "prefix: text = '', after?: text",
       "children: [{name: text, type: text}], more: boolean", list_children},
      {"export", Needs::read, "Return the value at a path as JSON", path, "json: json",
       export_value},
      {"read", Needs::read, "Run several queries on one consistent snapshot",
       "space: text, paths: queries, after?: token, " + timeout,
       "results: [{type: text, value: json} | null], token: token", read_queries},
      {"token", Needs::token, "Return a causal token for the node's current state", "space: text",
       "token: token", current_token},
      {"wait_token", Needs::token, "Wait until the node has applied all writes in a causal token",
       "token: token, " + timeout, "", wait_for_token},
      {"watch", Needs::read, "Stream changes at or below a path",
       path + "values: boolean = true, position?: text", "", begin_watch},
  };
}

}  // namespace rejoin::node
