// The command `sessions`. There is no index, so a node that nobody searches pays nothing: a request
// goes through the sessions a few at a time, and lets writers in between.
#include <chrono>
#include <set>

#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "server/commands/command.h"
#include "server/commands/history.h"
#include "server/commands/session_filter.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

// What is copied while writers wait; of one session all turns.
constexpr std::size_t sessions_a_look = 64;
constexpr std::size_t turns_a_look = 10'000;
constexpr std::chrono::milliseconds search_a_request{100};
constexpr std::size_t recent_events_max = 2000;

class SessionSearch {
 public:
  explicit SessionSearch(Request& request)
      : space_(request.space()),
        path_(request.fields.path()),
        limit_(request.limit()),
        filter_(request.fields) {
    if (path_.type() != Type::map || !is_below_maps(path_)) {
      refuse(ErrorCode::wrong_type, "the path is not a map, or has an ancestor that is not a map",
             path_.to_string());
    }
  }

  json walk(std::optional<std::string> after) {
    if (after && !is_valid_cursor(*after)) {
      refuse(ErrorCode::expired, "the session at the cursor was removed; restart the search",
             *after);
    }
    const auto deadline = steady_now() + search_a_request;
    do {
      const auto copies = copy_behind(after);
      if (copies.empty()) return answer(nullptr);
      for (const SessionFilter::Copy& copy : copies) {
        if (found_.size() == limit_) return answer(after.value_or(""));
        judge(copy);
        after = copy.id;
      }
    } while (steady_now() < deadline);
    return answer(after.value_or(""));
  }

  json recent() {
    const auto deadline = steady_now() + search_a_request;
    std::set<std::string> met;
    std::size_t events = 0;
    const auto visit = [&](const EventPtr& event) {
      for (const Path& path : paths_of(*event)) {
        if (path.depth() <= path_.depth() || !path.starts_with(path_)) continue;
        const std::string id(path.steps()[path_.depth()].key.contents());
        if (!is_hidden(path.steps()) && met.insert(id).second) look_at(id);
        if (found_.size() == limit_) return false;
      }
      return ++events < recent_events_max && steady_now() < deadline;
    };
    require(require(space_.open_history()).for_each_event({&path_, 1}, visit));
    return answer(nullptr);
  }

 private:
  // A removed session is a valid cursor until it is garbage-collected.
  bool is_valid_cursor(const std::string& id) const {
    bool is_valid = false;
    space_.read([&](const Document& document) {
      is_valid = next_maps(document.root().at(path_), id, 0).has_value();
    });
    return is_valid;
  }

  std::vector<SessionFilter::Copy> copy_behind(const std::optional<std::string>& after) const {
    std::vector<SessionFilter::Copy> copies;
    space_.read([&](const Document& document) {
      const MapView sessions = document.root().at(path_);
      std::size_t turns = 0;
      for (const std::string& id : maps_after(sessions, after, sessions_a_look)) {
        turns += copies.emplace_back(filter_.copy(sessions, id)).turns.size();
        if (turns >= turns_a_look) return;
      }
    });
    return copies;
  }

  void look_at(const std::string& id) {
    std::optional<SessionFilter::Copy> copy;
    space_.read([&](const Document& document) {
      const MapView sessions = document.root().at(path_);
      if (sessions.contains(id, Type::map)) copy = filter_.copy(sessions, id);
    });
    if (copy) judge(*copy);
  }

  void judge(const SessionFilter::Copy& copy) {
    ++looked_at_;
    if (json line = filter_.judge(copy); !line.is_null()) found_.push_back(std::move(line));
  }

  json answer(json next) {
    return {{"sessions", std::move(found_)}, {"looked_at", looked_at_}, {"next", std::move(next)}};
  }

  const Space& space_;
  const Path path_;
  const std::size_t limit_;
  const SessionFilter filter_;
  json found_ = json::array();
  std::size_t looked_at_ = 0;
};

Response search_sessions(Request& request) {
  SessionSearch search(request);
  const bool recent = request.fields.boolean("recent");
  const auto cursor = request.fields.optional<std::string>("cursor");
  if (recent && cursor)
    refuse(ErrorCode::invalid_argument, "\"recent\" returns one page; omit \"cursor\"");
  if (recent) co_await wait_for_history(request);
  co_return co_await request.session.connection.on_pool(
      [&] { return recent ? search.recent() : search.walk(cursor); });
}

}  // namespace

Command sessions_command() {
  return {
      "sessions",
      Needs::read,
      "List or search sessions, one page at a time",
      "space: text, path: path = '/sessions', text: text = '', tool: text = '', step: text = '', "
      "since_ms: integer = 0, recent: boolean = false, cursor?: text, " +
          declared::limit,
      "sessions: [{id: text, title: text, turns: integer, time_ms: integer, "
      "match: {text: text, turn?: integer} | null}], looked_at: integer, next: text | null",
      search_sessions};
}

}  // namespace rejoin::node
