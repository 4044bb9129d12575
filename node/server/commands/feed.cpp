// The command `feed`.
#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>

#include "api/cancellation.h"
#include "doors/commands/admin_history.h"
#include "doors/commands/history_values.h"
#include "doors/requests/clock_json.h"
#include "doors/requests/named_path.h"
#include "history/queries.h"
#include "rejoin/crdt/reserved.h"
#include "runtime/runtime.h"

namespace rejoin::node {
namespace {

using nlohmann::json;

constexpr std::int64_t feed_timeout_ms_max = 60'000;
constexpr std::size_t feed_page_bytes_max = 8u << 20;
constexpr std::size_t scan_steps_max = 4096;

// Null for an event that wrote nothing at the path.
json step_json(const Feed::Step& step, const NamedPath& named) {
  if (const auto& missing = step.missing) {
    return {{"missing",
             {{"replica", missing->writer.to_string()},
              {"first", missing->first},
              {"last", missing->last}}}};
  }
  json writes = json::array();
  for (const Written& write : writes_of(*step.event)) {
    const bool removes_path =
        write.kind == Written::Kind::remove_below && named.path().starts_with(write.path);
    if (is_hidden(write.path.steps()) || !(removes_path || named.covers(write.path))) continue;
    writes.push_back(write_json(write));
  }
  if (writes.empty() && !named.path().is_root()) return nullptr;
  json one = event_json(step.event);
  one["dependencies"] = clock_json(step.event->dependencies());
  one["writes"] = std::move(writes);
  return one;
}

// Events elsewhere in the space neither count towards `limit` nor end the wait, so the steps that
// are returned do not depend on them.
Result<json> read_feed_page(const history::Archive& archive, const std::string& space,
                            const NamedPath& path, Clock cursor, std::size_t limit,
                            std::chrono::milliseconds timeout) {
  using Time = std::chrono::steady_clock;
  const Time::time_point deadline = Time::now() + timeout;
  const Clock existing = archive.clock(space);
  json steps = json::array();
  std::size_t bytes = 0;
  const auto page = [&] {
    return json{{"steps", std::move(steps)}, {"cursor", CausalToken(space, cursor).to_string()}};
  };
  for (std::size_t scan = limit;; scan = std::max(limit, std::min(2 * scan, scan_steps_max))) {
    const auto feed = history::feed(archive, space, cursor, scan, timeout);
    if (!feed) return feed.error();
    for (const Feed::Step& step : feed->steps) {
      if (json one = step_json(step, path); !one.is_null()) {
        bytes += step.event ? step.event->encoded().size() : 0;
        if (!steps.empty() && bytes > feed_page_bytes_max) return page();
        one["cursor"] = CausalToken(space, step.cursor).to_string();
        steps.push_back(std::move(one));
      }
      cursor = step.cursor;
      if (steps.size() == limit) return page();
    }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Time::now());
    timeout = steps.empty() && left.count() > 0 ? left : std::chrono::milliseconds(0);
    const bool is_complete = timeout.count() == 0 && cursor.includes(existing);
    if (is_complete || feed->steps.empty() || path.path().is_root() ||
        thread_cancellation().stop_requested()) {
      return page();
    }
  }
}

}  // namespace

Result<json> answer_feed(Runtime& runtime, const std::string& space, JsonFields& fields) {
  const NamedPath path = fields.take(NamedPath::parse(fields.string("path")));
  const std::string text = fields.string("cursor");
  const std::int64_t limit = limit_of(fields);
  const std::int64_t timeout_ms = fields.integer("timeout_ms");
  if (fields.ok() && (timeout_ms < 0 || timeout_ms > feed_timeout_ms_max)) {
    fields.fail(make_error(ErrorCode::out_of_range, "\"timeout_ms\" must be between 0 and " +
                                                        std::to_string(feed_timeout_ms_max)));
  }
  if (auto taken = fields.finish(); !taken) return taken.error();
  Clock cursor;
  if (!text.empty()) {
    const auto token = CausalToken::parse(text);
    if (!token || token->space() != space) {
      return make_error(ErrorCode::invalid_argument,
                        "\"cursor\" was not returned by a feed of this space; omit it to start "
                        "from the beginning");
    }
    cursor = token->clock();
  }
  const auto archive = runtime.archive_of(space);
  if (!archive) return archive.error();
  return read_feed_page(**archive, space, path, std::move(cursor), static_cast<std::size_t>(limit),
                        std::chrono::milliseconds(timeout_ms));
}

}  // namespace rejoin::node
