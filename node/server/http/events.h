// `watch` and `feed` as server-sent events.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "doors/admin_commands.h"
#include "doors/http/exchange.h"

namespace rejoin::node {

// Lasts until the client goes or stops reading, his rule changes or expires, or the node stops.
class EventStream {
 public:
  static constexpr char type[] = "text/event-stream";

  EventStream(Runtime& runtime, HttpExchange& exchange, AdminSession& session, std::string token)
      : runtime_(runtime), exchange_(exchange), session_(session), token_(std::move(token)) {}

  void tell_changes(const std::string& space);  // of the session's watch
  void tell_events(nlohmann::json request, nlohmann::json first_answer);

 private:
  bool begin(std::string_view first_bytes);
  bool send(std::string events);

  Runtime& runtime_;
  HttpExchange& exchange_;
  AdminSession& session_;
  const std::string token_;  // of access
  Visit::Time::time_point last_sent_ = Visit::Time::now();
};

}  // namespace rejoin::node
