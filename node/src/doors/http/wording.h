// Commands in HTTP's words: fields in a query or a body, statuses, causal tokens in a header.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "doors/commands/table.h"

namespace rejoin::node {

inline constexpr std::int64_t http_timeout_ms_max = 60'000;

// Whether a query has it as it is; all else is JSON there.
bool is_text(const CommandField& field);
// The request, as the admin socket takes it. A field may stand in either, and not in both.
Result<nlohmann::json> request_of(const Command& command, std::string_view query, std::string body);
unsigned status_of(const nlohmann::json& answer);

// The header Rejoin-After: a causal token for each space that a client has used, the latest last.
class AfterHeader {
 public:
  static constexpr char name[] = "Rejoin-After";
  static Result<AfterHeader> parse(std::string_view text);

  CausalToken of(const std::string& space) const;  // an empty one where it has none
  void set(CausalToken token);
  std::string text() const;

 private:
  std::vector<CausalToken> tokens_;
};

// Of what the node shows; nothing where it has no such space.
std::optional<CausalToken> token_now(Runtime& runtime, const std::string& space);

}  // namespace rejoin::node
