// `watch` and `feed` as server-sent events.
#pragma once

#include "server/commands/dispatch.h"
#include "server/http/exchange.h"

namespace rejoin::node {

// Lasts until the client leaves or stops reading, its rule changes or expires, or the node stops.
class EventStream {
 public:
  static constexpr char type[] = "text/event-stream";

  EventStream(HttpExchange& exchange, ClientSession& session, std::string access_token);
  Task<> send_changes();  // of the session's watch
  Task<> send_feed(nlohmann::json& request, nlohmann::json& response);

 private:
  bool begin();
  bool has_ended() const;
  Deadline next_check() const;
  Task<bool> send(const std::string& events);

  HttpExchange& exchange_;
  ClientSession& session_;
  const std::string access_token_;
  Deadline heartbeat_at_;
};

}  // namespace rejoin::node
