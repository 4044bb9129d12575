// Commands that undo and redo events.
#include "rejoin/crdt/json.h"
#include "server/commands/command.h"
#include "server/commands/commit.h"
#include "server/commands/history.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

// Which event a request means is known only when it runs.
SpaceHistory::EventCheck access_check(ClientSession& session) {
  return [&session](const Event& event) -> Status {
    if (session.caller) session.objection = session.caller->objection_to(event);
    if (session.objection) return make_error(ErrorCode::invalid_argument, *session.objection);
    return {};
  };
}

// A failure is `forbidden` unless the event is known to be within the caller's rule.
template <class Outcome>
Outcome require_visible(ClientSession& session, const SpaceHistory& history, const Dot& event,
                        Result<Outcome> outcome) {
  if (outcome || !session.is_limited_to_paths()) return require(std::move(outcome));
  auto found = history.event(event);
  if (const auto undoing = found && *found ? undoing_of(**found) : std::nullopt)
    found = history.event(undoing->event);
  session.objection =
      found && *found ? session.caller->objection_to(**found) : Caller::objection_to_event();
  throw RequestError(session.objection ? make_error(ErrorCode::invalid_argument, *session.objection)
                                       : outcome.error());
}

Dot event_of(const Request& request) {
  const std::string& name = request.fields.text("event");
  if (const auto event = Dot::parse(name)) return *event;
  refuse(ErrorCode::invalid_argument, "\"" + name +
                                          "\" is not an event id; expected <32 hexadecimal "
                                          "digits>:<number>, as returned by `history`");
}

json revert_json(const SpaceHistory::Revert& done) {
  json kept = json::array();
  for (const auto& [path, reason] : done.reverted.kept)
    kept.push_back({{"path", path.to_string()}, {"reason", reason}});
  return {{"event", done.event.full_name()},
          {"redone", done.redone},
          {"cells", done.reverted.cells},
          {"kept", std::move(kept)}};
}

using Undo = std::function<SpaceHistory::Revert(SpaceHistory&)>;

Response commit_undo(Request& request, RequestedCommit& commit, const Undo& undo) {
  Receipt receipt;
  const auto query = [&](SpaceHistory& history) {
    const SpaceHistory::Revert done = undo(history);
    receipt = done.receipt;
    return revert_json(done);
  };
  const json details = co_await query_history(request, query);
  json response = co_await commit.respond(receipt);
  response.update(details);
  co_return response;
}

Response revert_event(Request& request) {
  RequestedCommit commit(request);
  const Dot event = event_of(request);
  const Undo undo = [&](SpaceHistory& history) {
    return require_visible(request.session, history, event,
                           history.revert(event, commit.options(), access_check(request.session)));
  };
  co_await wait_for_version(request, request.fields.text("event"));
  co_return co_await commit_undo(request, commit, undo);
}

template <bool is_redo>
Response step_back_or_forth(Request& request) {
  RequestedCommit commit(request);
  const std::vector<Path> places = request.fields.named_path().places();
  const Undo undo = [&](SpaceHistory& history) {
    return require(history.step(is_redo, places, commit.options(), access_check(request.session)));
  };
  co_return co_await commit_undo(request, commit, undo);
}

Response preview_revert(Request& request) {
  return query_history(request, [&request, event = event_of(request)](SpaceHistory& history) {
    const auto preview =
        require_visible(request.session, history, event,
                        history.preview_revert(event, access_check(request.session)));
    json response = revert_json(preview);
    json& changes = response["changes"] = json::array();
    for (const auto& one : preview.changes) {
      json change{{"path", one.path.to_string()}};
      const std::string before =
          one.before ? json_text(change["before"] = one.before->to_json()) : "";
      const std::string after = one.after ? json_text(change["after"] = one.after->to_json()) : "";
      if (before != after) changes.push_back(std::move(change));
    }
    return response;
  });
}

}  // namespace

std::vector<Command> undo_commands() {
  using namespace declared;
  const std::string reverted =
      "event: event, redone: boolean, cells: integer, kept: [{path: path, reason: text}], ";
  return {
      {"revert", Needs::write, "Undo an event", "space: text, event: event, " + commit,
       committed + reverted, revert_event},
      {"undo", Needs::write, "Undo the author's latest event at a path", path + commit,
       committed + reverted, step_back_or_forth<false>},
      {"redo", Needs::write, "Redo the event that the author undid most recently", path + commit,
       committed + reverted, step_back_or_forth<true>},
      {"preview_revert", Needs::write, "Preview the changes that undoing an event would make",
       "space: text, event: event",
       reverted + "changes: [{path: path, before?: json, after?: json}]", preview_revert},
  };
}

}  // namespace rejoin::node
