// The Rejoin-After header, which gives HTTP clients read-your-writes and monotonic reads.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/node/space.h"

namespace rejoin::node {

class HttpExchange;

// One causal token for each space that a client has used, the most recently used last.
class AfterHeader {
 public:
  static constexpr char name[] = "Rejoin-After";
  // Names the spaces whose token was left out, or not advanced, to stay within `bytes_max`.
  static constexpr char dropped_name[] = "Rejoin-After-Dropped";
  // By default nginx accepts 4 KiB for all headers of a response together.
  static constexpr std::size_t bytes_max = 3072;

  static Result<AfterHeader> parse(std::string_view text);

  CausalToken of(const std::string& space) const;  // empty if there is none
  // Replaces the token of its space. If it exceeds the limit by itself, the earlier token is kept,
  // because that covers the client's own writes.
  void advance(CausalToken token);
  // Adds both headers to the response, leaving out the least recently used tokens as necessary.
  void add_to(HttpExchange& exchange) const;

 private:
  void set(CausalToken token);

  std::vector<CausalToken> tokens_;
  std::vector<std::string> not_advanced_;
};

}  // namespace rejoin::node
