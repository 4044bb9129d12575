// The enrolment protocol (docs/internals/fleets.md, "Enrolment").
//
// A token holds a key pair that one hub accepts, under a name that starts with `enrolling_prefix`.
// The device connects with it and sends its own public key until the hub answers with JSON.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/core.h"
#include "rejoin/transport/transport.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

inline constexpr std::string_view enrolling_prefix = "enrolling:";

struct EnrolmentToken {
  std::string device;
  std::string hub;
  std::string hub_endpoint;
  std::string hub_key;
  transport::CurveKeys keys;

  std::string to_string() const;
  static Result<EnrolmentToken> parse(std::string_view text);
};

// Returns nothing until the enrolment is durable. `keys` are those that the hub accepts.
std::optional<std::string> answer_enrolment(Core& core, const transport::Incoming& request,
                                            const transport::ZmqOptions& keys, Now now);

}  // namespace rejoin::node
