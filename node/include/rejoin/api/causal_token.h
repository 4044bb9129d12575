// Read-your-writes across nodes.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "rejoin/crdt/clock.h"
#include "rejoin/crdt/result.h"

namespace rejoin::node {

// Names the writes of one space that a client has made or read. Pass it to Space::wait_for() on
// another node, to see at least those writes there. A value type.
class CausalToken {
 public:
  // An empty token, which belongs to no space and which every node has reached.
  CausalToken() = default;
  CausalToken(std::string space, Clock clock)
      : space_(std::move(space)), clock_(std::move(clock)) {}

  const std::string& space() const { return space_; }
  const Clock& clock() const { return clock_; }
  // Adds the writes of `other`. An empty token adopts the other's space. Aborts if the tokens
  // belong to different spaces, so compare space() first if one of them comes from a client.
  void join(const CausalToken& other);

  // Returns URL-safe text, for a cookie or a header.
  std::string to_string() const;
  // Returns `malformed` unless `text` came from to_string() of a token of some space.
  static Result<CausalToken> parse(std::string_view text);

 private:
  std::string space_;
  Clock clock_;
};

}  // namespace rejoin::node
