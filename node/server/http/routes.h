// The HTTP door: who is let in, and what is at which URL. See docs/how-to/http.md.
#pragma once

#include <atomic>
#include <string>

#include "doors/access/tokens.h"
#include "doors/admin_commands.h"
#include "doors/http/exchange.h"

namespace rejoin::node {

// Thread-safe.
class HttpDoor {
 public:
  HttpDoor(Runtime& runtime, AccessTokens& tokens) : runtime_(runtime), tokens_(tokens) {}
  void answer(HttpExchange& exchange);

 private:
  bool check_site(HttpExchange& exchange);
  bool let_in(HttpExchange& exchange, AdminSession& session);
  void log_in(HttpExchange& exchange);
  void answer_command(HttpExchange& exchange, AdminSession& session, const Command& command);
  void run(HttpExchange& exchange, AdminSession& session, nlohmann::json request);
  void send_answer(HttpExchange& exchange, const AdminSession& session,
                   const nlohmann::json& answer);
  bool turn_away(HttpExchange& exchange, AccessRefusal reason, const std::string& why);  // false

  Runtime& runtime_;
  AccessTokens& tokens_;
  std::atomic<std::int64_t> requests_{0};  // that are being answered, and streams
};

}  // namespace rejoin::node
