#include "doors/commands/admin_spaces.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "config/history_bounds.h"
#include "doors/access/caller.h"
#include "doors/admin_commands.h"
#include "doors/commands/admin_history.h"
#include "doors/commands/admin_values.h"
#include "doors/commands/admin_watch.h"
#include "doors/operations/admin_operations.h"
#include "doors/operations/guarded_write.h"
#include "doors/reads/reading.h"
#include "doors/requests/json_fields.h"
#include "rejoin/crdt/excerpt.h"
#include "rejoin/crdt/json.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::size_t children_max = 1000;

Status wait_for(Runtime& runtime, const CausalToken& token, std::chrono::milliseconds timeout) {
  Goal goal;
  goal.clock = token.clock();
  return wait_for_client(runtime, token.space(), goal, timeout);
}

using Deadline = std::chrono::steady_clock::time_point;

Deadline deadline_of(JsonFields& fields) {
  return std::chrono::steady_clock::now() + fields.timeout();
}

std::chrono::milliseconds left_until(Deadline deadline) {
  return std::max(std::chrono::milliseconds{0},
                  std::chrono::duration_cast<std::chrono::milliseconds>(
                      deadline - std::chrono::steady_clock::now()));
}

// What a request may say of its commit: by whom, why, and how safe it is to be when it is answered.
struct CommitFields {
  std::string author;
  std::string note;
  std::optional<Goal> safety;
  Deadline deadline;
};

CommitFields commit_fields(JsonFields& fields) {
  CommitFields about;
  about.author = fields.string("author");
  about.note = fields.string("note");
  if (fields.has("wait")) about.safety = safety_of(fields);
  about.deadline = deadline_of(fields);
  return about;
}

// What a commit answers, when it is as safe as it is to be.
json committed_json(Runtime& runtime, const std::string& space, const Committed& committed,
                    const CommitFields& about) {
  const Dot dot = committed.event ? committed.event->id() : Dot{};
  json answer;
  answer["dot"] = dot_json(dot);
  answer["token"] = CausalToken(space, committed.clock).to_string();
  if (!about.safety) return answer;
  Goal safety = *about.safety;
  safety.clock = made_safe_by(dot, committed.clock);
  if (auto safe = wait_for_client(runtime, space, safety, left_until(about.deadline)); !safe) {
    answer["error"] = error_json(safe.error());  // the write stands: its dot goes with the error
  }
  return answer;
}

Result<json> reverted_json(Runtime& runtime, const std::string& space,
                           const Result<Runtime::RevertCommit>& outcome,
                           const CommitFields& about) {
  if (!outcome) return outcome.error();
  json answer = committed_json(runtime, space, outcome->committed, about);
  answer["event"] = outcome->event.full_name();
  answer["redone"] = outcome->redone;
  answer["cells"] = outcome->reverted.cells;
  answer["kept"] = json::array();
  for (const Reverted::Kept& kept : outcome->reverted.kept) {
    answer["kept"].push_back({{"path", kept.path.to_string()}, {"reason", kept.reason}});
  }
  return answer;
}

// The field "after"; an empty token where there is none.
CausalToken after_of(JsonFields& fields, const std::string& space) {
  if (!fields.has("after")) return {};
  CausalToken after = token_of(fields, "after");
  if (after.space() != space) {
    fields.fail(make_error(ErrorCode::invalid_argument, "\"after\" is a token for another space"));
  }
  return after;
}

Status wait_until_after(Runtime& runtime, const CausalToken& after, Deadline deadline) {
  return after.clock().empty() ? Status() : wait_for(runtime, after, left_until(deadline));
}

HistoryPolicy history_policy_of(JsonFields& fields) {
  using Kind = HistoryPolicy::Kind;
  static constexpr std::pair<std::string_view, Kind> kinds[] = {
      {"none", Kind::none}, {"window", Kind::window}, {"full", Kind::full}};
  if (const Kind kind = fields.choice("history", kinds); kind != Kind::window)
    return kind == Kind::full;
  const std::int64_t days = fields.integer("history_days", 0);
  const std::int64_t bytes = fields.integer("history_bytes", 0);
  if (days < 0 || days > history_days_max || (bytes == 0 ? days == 0 : bytes < history_bytes_min)) {
    fields.fail(make_error(ErrorCode::invalid_argument,
                           "a history window requires history_days (1 to " +
                               std::to_string(history_days_max) + "), history_bytes (at least " +
                               std::to_string(history_bytes_min) + "), or both"));
    return {};
  }
  return HistoryPolicy::window(std::chrono::days(days), static_cast<std::uint64_t>(bytes));
}

// The last step of an author back, or again.
Result<json> step(Runtime& runtime, JsonFields& fields, AdminSession& session, bool is_redo) {
  const std::string space = open_space_of(runtime, fields);
  const NamedPath named = named_path_of(fields);
  const CommitFields about = commit_fields(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  const std::vector<Path> places = named.places();
  return reverted_json(runtime, space,
                       runtime.step(space, is_redo, places, about.author, about.note,
                                    session.event_check(), about.deadline),
                       about);
}

}  // namespace

// ---- Reading ----

Result<json> answer_open(Runtime& runtime, JsonFields& fields) {
  const std::string space = fields.string("space");
  SpaceOptions options{fields.boolean("durable")};
  if (fields.has("history")) options.history = history_policy_of(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto opened = runtime.open_space(space, options); !opened) {
    return opened.error();
  }
  return json::object();
}

Result<json> answer_spaces(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  if (auto taken = fields.finish(); !taken) return taken.error();
  json all = json::array();
  for (const auto& [name, options] : spaces_of(runtime)) {
    if (session.caller && !session.caller->reaches_space(name)) continue;
    all.push_back({{"name", name}, {"durable", options.durable}});
  }
  return json{{"spaces", std::move(all)}};
}

// The children of a map whose names begin with something.
Result<json> answer_children(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  const Path path = fields.path_or_root("path");
  const std::string prefix = fields.string("prefix");
  std::optional<std::string> after;
  if (fields.has("after")) after = fields.string("after");
  const bool is_map =
      std::ranges::all_of(path.steps(), [](const Step& step) { return step.type == Type::map; });
  if (fields.ok() && !is_map) {
    fields.fail(make_error(ErrorCode::wrong_type,
                           "the path is not a map, or has an ancestor that is not a map",
                           path.to_string()));
  }
  if (auto taken = fields.finish(); !taken) return taken.error();
  std::vector<Child> children;
  runtime.read(space, [&](const Document& document) {
    const MapView map = document.root().at(path);
    if (!after) {
      children = map.first_children(prefix, children_max + 1);
      return;
    }
    for (Child& child : map.children()) {
      if (child.name > *after && child.name.starts_with(prefix))
        children.push_back(std::move(child));
      if (children.size() > children_max) return;
    }
  });
  const bool more = children.size() > children_max;
  if (more) {  // those of one name stay together
    const std::string next = children.back().name;
    while (children.back().name == next) children.pop_back();
  }
  json all = json::array();
  for (const auto& [name, type] : children) {
    all.push_back({{"name", name}, {"type", to_string(type)}});
  }
  return json{{"children", std::move(all)}, {"more", more}};
}

Result<json> answer_export(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  const NamedPath path = named_path_of(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  std::optional<Result<Excerpt>> subtree;
  runtime.read(space, [&](const Document& document) {
    if (const auto found = path.find(document)) subtree.emplace(Excerpt::of(document, *found));
  });
  if (!subtree) {
    return make_error(ErrorCode::not_found, "nothing exists at this path in space " + space,
                      path.text());
  }
  if (!*subtree) return subtree->error();
  return json{{"json", (*subtree)->to_json()}};
}

Result<json> answer_read(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  std::vector<Query> queries;
  for (const json& one : fields.array("paths")) {
    queries.push_back(fields.take(parse_query(one, "path " + std::to_string(queries.size() + 1))));
    if (!fields.ok()) break;
  }
  const CausalToken after = after_of(fields, space);
  const Deadline deadline = deadline_of(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto shown = wait_until_after(runtime, after, deadline); !shown) return shown.error();

  std::vector<Result<Finding>> findings;
  Clock clock;
  runtime.read(space, [&](const Document& document) {
    Reading reading;
    clock = document.clock();
    for (const Query& query : queries) {
      if (!findings.emplace_back(reading.find(document.root(), query))) return;
    }
  });
  if (!findings.empty() && !findings.back()) return findings.back().error();
  json answer;
  answer["token"] = CausalToken(space, clock).to_string();
  json& results = answer["results"] = json::array();
  for (Result<Finding>& found : findings) {
    json& result = results.emplace_back();
    if (!found->type) continue;
    result["type"] = to_string(*found->type);
    result["value"] = std::move(*found).value();
  }
  return answer;
}

Result<json> answer_token(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  Clock clock;
  runtime.read(space, [&](const Document& document) { clock = document.clock(); });
  return json{{"token", CausalToken(space, clock).to_string()}};
}

// ---- Waiting ----

Result<json> answer_wait_token(Runtime& runtime, JsonFields& fields) {
  const CausalToken token = token_of(fields, "token");
  const auto timeout = fields.timeout();
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto shown = wait_for(runtime, token, timeout); !shown) return shown.error();
  return json::object();
}

Result<json> answer_wait_receipt(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  Goal goal = safety_of(fields);
  if (fields.has("token")) {
    const CausalToken token = token_of(fields, "token");
    if (fields.ok() && token.space() != space) {
      fields.fail(
          make_error(ErrorCode::invalid_argument, "\"token\" is a token for another space"));
    }
    goal.clock = token.clock();
  } else {
    goal.clock = made_safe_by(dot_of(fields), {});
  }
  const auto timeout = fields.timeout();
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto safe = wait_for_client(runtime, space, goal, timeout); !safe) return safe.error();
  return json::object();
}

// ---- Writing ----

Result<json> answer_apply(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  GuardedWrite write{fields.any("ops")};
  if (fields.has("if")) write.conditions = &fields.array("if");
  if (fields.has("once")) write.call = fields.take(call_of(fields.any("once")));
  const CausalToken after = after_of(fields, space);
  const bool defaults = fields.boolean("defaults");
  const CommitFields about = commit_fields(fields);
  if (defaults && (write.conditions || write.call)) {
    fields.fail(make_error(
        ErrorCode::invalid_argument,
        "defaults cannot be combined with \"if\" or \"once\": they are already idempotent"));
  }
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (auto shown = wait_until_after(runtime, after, about.deadline); !shown) return shown.error();

  const auto committed = defaults
                             ? runtime.write_defaults(space, std::ref(write))
                             : runtime.transact(space, about.author, about.note, std::ref(write));
  if (!committed) return committed.error();
  if (write.unmet) {
    return json{{"error",
                 {{"code", "conflict"},
                  {"message", "a condition does not hold; nothing was written"},
                  {"where", *write.unmet}}}};
  }
  json answer = committed_json(runtime, space, *committed, about);
  if (!write.done.results.empty()) answer["results"] = results_json(std::move(write.done.results));
  if (write.is_repeated) {
    answer["dot"] = dot_json(write.done.event);
    answer["repeated"] = true;
  }
  return answer;
}

Result<json> answer_revert(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  const std::string space = open_space_of(runtime, fields);
  const std::string name = fields.string("event");
  const CommitFields about = commit_fields(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  const auto event = Dot::parse(name);
  if (!event) {
    return make_error(ErrorCode::invalid_argument,
                      "\"" + name +
                          "\" is not an event id; expected <32 hexadecimal digits>:<number>, as "
                          "returned by `history`");
  }
  wait_for_version(runtime, space, name, left_until(about.deadline));
  const auto outcome = runtime.revert(space, *event, about.author, about.note,
                                      session.event_check(), about.deadline);
  if (!outcome) return session.event_error(runtime, space, *event, outcome.error());
  return reverted_json(runtime, space, outcome, about);
}

Result<json> answer_undo(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  return step(runtime, fields, session, false);
}

Result<json> answer_redo(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  return step(runtime, fields, session, true);
}

Result<json> answer_erase(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  const NamedPath named = named_path_of(fields);
  const CommitFields about = commit_fields(fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  std::optional<Path> path;
  if (named.is_typed()) path = named.path();
  if (!path) runtime.read(space, [&](const Document& now) { path = named.find(now); });
  if (!path) {
    return make_error(
        ErrorCode::invalid_argument,
        "nothing exists at this path now; to erase a removed value, specify its type, as in "
        "/a/register:b or /a/map:b",
        named.text());
  }
  const auto erased = runtime.erase(space, *path, about.author, about.note);
  if (!erased) return erased.error();
  json answer = committed_json(runtime, space, erased->committed, about);
  answer["erasure"] = erased->id;
  return answer;
}

Result<json> answer_erasures(Runtime& runtime, JsonFields& fields) {
  const std::string space = open_space_of(runtime, fields);
  if (auto taken = fields.finish(); !taken) return taken.error();
  json all = json::array();
  for (const Erasure& one : runtime.erasures(space)) {
    all.push_back({{"erasure", one.id},
                   {"time_ms", one.time_millis},
                   {"author", one.author},
                   {"note", one.note},
                   {"done_ms", one.done},
                   {"open", one.open}});
  }
  return json{{"erasures", std::move(all)}};
}

Result<json> answer_watch(Runtime& runtime, JsonFields& fields, AdminSession& session) {
  const std::string space = open_space_of(runtime, fields);
  NamedPath path = named_path_of(fields);
  const bool values = fields.boolean("values");
  if (auto taken = fields.finish(); !taken) return taken.error();
  auto begun =
      AdminWatch::begin(runtime, space, std::move(path), values, session.is_limited_to_paths());
  if (!begun) return begun.error();
  session.watch = *std::move(begun);
  return json::object();
}

}  // namespace rejoin::node
