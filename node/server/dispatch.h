// What requests do, at whichever door: see docs/reference/commands.md.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "doors/requests/request_limits.h"
#include "rejoin/node/node.h"

namespace rejoin::node {

class AdminWatch;
class Caller;
class HeldFiles;
class Runtime;

// What a connection has from one request to the next, until it ends.
struct AdminSession {
  AdminSession();
  ~AdminSession();
  std::unique_ptr<AdminWatch> watch;  // its lines follow the answer
  std::unique_ptr<HeldFiles> held_files;

  std::shared_ptr<const Caller> caller;  // null: the owner
  std::optional<std::string> objection;  // of his rule, to the last request
  std::optional<CausalToken> after;      // of the request's space: waited for before it runs
  // For commands that undo an event: fails where the caller may not.
  std::function<Status(const Event&)> event_check();
  // The error to return when such a command has failed with `error`: `forbidden`, unless the event
  // is known to be within the caller's rule.
  Error event_error(Runtime& runtime, const std::string& space, const Dot& event, Error error);
  bool is_limited_to_paths() const;
};

// The answer to one request, without the line's end. Never throws; a request that asks to wait
// keeps the calling thread, and is refused unless it `may_take_long`.
std::string answer_admin_request(Runtime& runtime, std::string_view line, bool may_take_long,
                                 AdminSession& session);
// Its two halves. What the caller's rule does not allow has the code `forbidden`.
Result<nlohmann::json> parse_request(std::string_view text);
nlohmann::json answer_request(Runtime& runtime, nlohmann::json request, bool may_take_long,
                              AdminSession& session);
// As it is written on the connection, without the line's end.
std::string admin_line(const nlohmann::json& json);
// The answer to a request that was not read.
std::string admin_refusal(std::string_view code, std::string_view message);

}  // namespace rejoin::node
