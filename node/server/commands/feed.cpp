// The command `feed`.
#include <algorithm>

#include "rejoin/crdt/reserved.h"
#include "server/commands/command.h"
#include "server/commands/history.h"

namespace rejoin::node {

namespace {

using nlohmann::json;

constexpr std::int64_t feed_timeout_ms_max = 60'000;
constexpr std::size_t feed_page_bytes_max = 8u << 20;
constexpr std::size_t scan_steps_max = 4096;
// Between attempts to read past a gap that is being backfilled.
constexpr std::chrono::milliseconds gap_pause_min{5};
constexpr std::chrono::milliseconds gap_pause_max{1000};

// Null for an event that wrote nothing at the path.
json step_json(const Feed::Step& step, const NamedPath& named) {
  if (const auto& missing = step.missing) {
    return {{"missing",
             {{"replica", missing->writer.to_string()},
              {"first", missing->first},
              {"last", missing->last}}}};
  }
  json writes = json::array();
  for (const Written& write : as_values(writes_of(*step.event))) {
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

// Reads the steps after `cursor`, and advances it. Events elsewhere in the space do not count
// towards the limit, so the steps that are returned do not depend on them. Sets `gap` if it
// stops at events that may still arrive.
json read_steps(Request& request, const NamedPath& path, std::size_t limit, Clock& cursor,
                std::optional<Error>& gap) {
  gap.reset();
  const SpaceHistory history = require(request.space().open_history());
  const Clock existing = history.clock();
  json steps = json::array();
  std::size_t bytes = 0;
  for (std::size_t scan = limit;; scan = std::max(limit, std::min(2 * scan, scan_steps_max))) {
    Result<Feed> page = history.feed(cursor, scan);
    if (!page && page.error().code == ErrorCode::busy) {
      gap = page.error();
      return steps;
    }
    const Feed feed = require(std::move(page));
    for (const Feed::Step& step : feed.steps) {
      if (json one = step_json(step, path); !one.is_null()) {
        bytes += step.event ? step.event->encoded().size() : 0;
        if (!steps.empty() && bytes > feed_page_bytes_max) return steps;
        request.session.is_large = bytes > large_json_bytes;
        one["cursor"] = request.token_of(step.cursor);
        steps.push_back(std::move(one));
      }
      cursor = step.cursor;
      if (steps.size() == limit) return steps;
    }
    if (cursor.includes(existing) || feed.steps.empty() || path.path().is_root()) return steps;
  }
}

Clock cursor_of(Request& request) {
  const std::string& text = request.fields.text("cursor");
  if (text.empty()) return {};
  const auto token = CausalToken::parse(text);
  if (token && token->space() == request.space().name()) return token->clock();
  refuse(
      ErrorCode::invalid_argument,
      "\"cursor\" was not returned by a feed of this space; omit it to start from the beginning");
}

Response read_feed(Request& request) {
  const NamedPath path = request.fields.named_path();
  const std::size_t limit = request.limit();
  const std::int64_t timeout_ms = request.fields.integer("timeout_ms");
  if (timeout_ms < 0 || timeout_ms > feed_timeout_ms_max) {
    refuse(ErrorCode::out_of_range,
           "\"timeout_ms\" must be between 0 and " + std::to_string(feed_timeout_ms_max));
  }
  const Deadline deadline = steady_now() + std::chrono::milliseconds(timeout_ms);
  // Without a timeout, an empty page means the end of the feed, so a gap is awaited or an error.
  const Deadline gap_deadline = timeout_ms > 0 ? deadline : deadline + default_timeout;
  std::optional<Error> gap;
  WaitCondition more{WaitCondition::Kind::durable_beyond, cursor_of(request)};
  const auto read = [&] { return read_steps(request, path, limit, more.clock, gap); };
  co_await wait_for_history(request);
  json response;
  json& steps = response["steps"];
  steps = co_await request.session.connection.on_pool(read);
  std::chrono::milliseconds pause = gap_pause_min;
  while (steps.empty() && steady_now() < (gap ? gap_deadline : deadline)) {
    if (gap) {
      const Deadline again = std::min(steady_now() + pause, gap_deadline);
      co_await request.session.sleep_until(again);
      pause = std::min(2 * pause, gap_pause_max);
    } else {
      const Status has_more = co_await request.session.wait(request.space(), more, deadline);
      if (!has_more) break;
    }
    if (request.session.is_abandoned()) break;
    steps = co_await request.session.connection.on_pool(read);
  }
  if (gap && steps.empty() && timeout_ms == 0) refuse(gap->code, gap->message);
  response["cursor"] = request.token_of(more.clock);
  co_return response;
}

}  // namespace

Command feed_command() {
  using namespace declared;
  return {"feed",
          Needs::read,
          "Read the change feed: all events in causal order",
          path + "cursor: token = '', " + limit + "timeout_ms: integer = 0",
          "steps: [feed_event | feed_gap], cursor: token",
          read_feed};
}

}  // namespace rejoin::node
