#include "rejoin/crdt/json.h"
#include "server/commands/history.h"

namespace rejoin::node {

using nlohmann::json;

Task<> wait_for_history(Request& request) {
  require(request.space().open_history());
  if (!request.node().storage_error().empty()) co_return {};  // nobody knows how long that lasts
  const WaitCondition durable{WaitCondition::Kind::durable, request.space().token().clock()};
  (void)co_await request.session.wait(request.space(), durable, steady_now() + default_timeout);
  co_return {};
}

Task<> wait_for_version(Request& request, const std::string& version) {
  WaitCondition applied;
  if (const auto event =
          Dot::parse(version.substr(version.starts_with("before:") ? version.find(':') + 1 : 0))) {
    // An event of an unknown writer is more probably a typo.
    if (request.space().token().clock().get(event->replica) > 0) applied.clock.advance(*event);
  } else if (auto token = CausalToken::parse(version);
             token && token->space() == request.space().name()) {
    applied.clock = token->clock();
  }
  // If they do not arrive, the query says what is missing.
  if (!applied.clock.empty())
    (void)co_await request.session.wait(request.space(), applied, request.deadline);
  co_return {};
}

Response query_history(Request& request, std::function<json(SpaceHistory&)> query) {
  request.session.is_large = true;
  const auto attempt = [&]() -> std::optional<json> {
    SpaceHistory history = require(request.space().open_history());
    const bool may_retry = steady_now() < request.deadline;
    try {
      if (!may_retry || !history.is_backfilling()) return query(history);
    } catch (const RequestError& refusal) {
      if (!may_retry || !history.request_missing(refusal.error)) throw;
    }
    return std::nullopt;
  };
  for (std::chrono::milliseconds pause(5);;
       pause = std::min(2 * pause, std::chrono::milliseconds(500))) {
    co_await wait_for_history(request);
    if (request.session.is_abandoned())
      refuse(ErrorCode::closed, "the node stopped or the request was cancelled");
    std::optional<json> response = co_await request.session.connection.on_pool(attempt);
    if (response) co_return *std::move(response);
    const Deadline again = std::min(steady_now() + pause, request.deadline);
    co_await request.session.sleep_until(again);
  }
}

json event_json(const EventPtr& event) {
  if (!event) return nullptr;
  return {{"event", event->id().full_name()},
          {"time_ms", event->time().millis()},
          {"author", event->author()},
          {"note", event->note()}};
}

json write_json(const Written& write) {
  json out{{"write", to_string(write.kind)}, {"path", write.path.to_string()}};
  switch (write.kind) {
    case Written::Kind::put:
      out["value"] = value_to_json(write.values.front());
      break;
    case Written::Kind::add:
      out[write.total_value().is_real() ? "value" : "total"] = value_to_json(write.total_value());
      break;
    case Written::Kind::insert:
      if (write.values.empty()) {
        out["text"] = write.text;
      } else {
        for (const Value& value : write.values) out["values"].push_back(value_to_json(value));
      }
      break;
    case Written::Kind::erase: {
      Sequence count = 0;
      for (const Written::Range& range : write.erased) count += range.count;
      out["count"] = count;
      break;
    }
    case Written::Kind::move:
      out["element"] = write.element.full_name();
      break;
    case Written::Kind::destroyed:  // below that path
    case Written::Kind::remove:
    case Written::Kind::remove_below:
    case Written::Kind::reset:
      break;
  }
  if (write.kind != Written::Kind::remove_below && !write.replaced.empty()) {
    for (const Dot& dot : write.replaced) out["replaced"].push_back(dot.full_name());
  }
  return out;
}

}  // namespace rejoin::node
