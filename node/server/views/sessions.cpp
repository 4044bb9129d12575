// The command `sessions`. There is no index, so a node that nobody searches pays nothing: a request
// goes through the sessions a few at a time, and lets writers in between.
#include <chrono>
#include <nlohmann/json.hpp>
#include <set>

#include "doors/commands/history_values.h"
#include "doors/requests/named_path.h"
#include "doors/views/session_filter.h"
#include "doors/views/views.h"
#include "history/affects.h"
#include "history/queries.h"
#include "rejoin/crdt/reserved.h"
#include "rejoin/crdt/types/map_walk.h"
#include "runtime/runtime.h"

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
  SessionSearch(Runtime& runtime, const std::string& space, JsonFields& fields)
      : runtime_(runtime),
        space_(space),
        path_(fields.path("path", Type::map)),
        limit_(static_cast<std::size_t>(limit_of(fields))),
        filter_(fields) {
    if (path_.type() != Type::map || !is_below_maps(path_)) {
      fields.fail(make_error(ErrorCode::wrong_type,
                             "the path is not a map, or has an ancestor that is not a map",
                             path_.to_string()));
    }
  }

  Result<json> walk(std::optional<std::string> after) {
    const auto deadline = std::chrono::steady_clock::now() + search_a_request;
    do {
      const auto copies = copy_behind(after);
      if (!copies) {
        return make_error(ErrorCode::expired,
                          "the session at the cursor was removed; restart the search", *after);
      }
      if (copies->empty()) return answer(nullptr);
      for (const SessionFilter::Copy& copy : *copies) {
        if (found_.size() == limit_) return answer(*after);
        judge(copy);
        after = copy.id;
      }
    } while (std::chrono::steady_clock::now() < deadline);
    return answer(*after);
  }

  Result<json> recent() {
    auto archive = runtime_.archive_of(space_);
    if (!archive) return archive.error();
    const auto deadline = std::chrono::steady_clock::now() + search_a_request;
    std::set<std::string> met;
    std::size_t events = 0;
    const auto visit = [&](const EventPtr& event) {
      for (const Path& path : paths_of(*event)) {
        if (path.depth() <= path_.depth() || !path.starts_with(path_)) continue;
        const std::string id(path.steps()[path_.depth()].key.contents());
        if (!is_hidden(path.steps()) && met.insert(id).second) look_at(id);
        if (found_.size() == limit_) return false;
      }
      if (history::affects(*event, {&path_, 1})) ++events;
      return events < recent_events_max && std::chrono::steady_clock::now() < deadline;
    };
    const Status read = history::for_each_touching(**archive, space_, {&path_, 1}, true, visit);
    if (!read) return read.error();
    return answer(nullptr);
  }

 private:
  std::optional<std::vector<SessionFilter::Copy>> copy_behind(
      const std::optional<std::string>& after) const {
    std::optional<std::vector<SessionFilter::Copy>> copies;
    runtime_.read(space_, [&](const Document& document) {
      const MapView sessions = document.root().at(path_);
      const auto ids = next_maps(sessions, after, sessions_a_look);
      if (!ids) return;
      copies.emplace();
      std::size_t turns = 0;
      for (const std::string& id : *ids) {
        turns += copies->emplace_back(filter_.copy(sessions, id)).turns.size();
        if (turns >= turns_a_look) return;
      }
    });
    return copies;
  }

  void look_at(const std::string& id) {
    std::optional<SessionFilter::Copy> copy;
    runtime_.read(space_, [&](const Document& document) {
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

  Runtime& runtime_;
  const std::string& space_;
  const Path path_;
  const std::size_t limit_;
  const SessionFilter filter_;
  json found_ = json::array();
  std::size_t looked_at_ = 0;
};

}  // namespace

Result<json> answer_sessions(Runtime& runtime, const std::string& space, JsonFields& fields) {
  SessionSearch search(runtime, space, fields);
  const bool recent = fields.boolean("recent");
  std::optional<std::string> cursor;
  if (fields.has("cursor")) cursor = fields.string("cursor");
  if (auto taken = fields.finish(); !taken) return taken.error();
  if (recent && cursor) {
    return make_error(ErrorCode::invalid_argument, "\"recent\" returns one page; omit \"cursor\"");
  }
  return recent ? search.recent() : search.walk(std::move(cursor));
}

}  // namespace rejoin::node
